/** Which children `fanOut("*")` has an outcome for. */
import { expect, it } from "vitest";
import { createNode, type FanOutOptions } from "../../../../src/index.js";
import { stage } from "../../../machine-nodes/stage.js";

async function fleet(declared: string[], running: string[], siteOptions = {}) {
  const { world, add } = stage();
  const hq = add("hq", { initTimeoutMs: 300, children: declared.map((id) => ({ id, remote: true })) });
  const start = (id: string) =>
    world.process(id, (here) =>
      createNode({ path: `hq.${id}`, ...here, logger: "silent", commands: { recall: () => true }, ...siteOptions }),
    );
  const sites = Object.fromEntries(running.map((id) => [id, start(id)]));
  await world.run(3_000);
  const recall = async (options: FanOutOptions = {}): Promise<Record<string, string>> => {
    const { outcomes } = hq.fanOut("*", "recall", null, { timeoutMs: 4_000, ...options });
    outcomes.catch(() => {});
    await world.run(5_000);
    return Object.fromEntries((await outcomes).map(({ target, status }) => [target, status]));
  };
  return { world, hq, sites, start, recall };
}

it("includes a declared child that has never come", async () => {
  const { recall } = await fleet(["a", "b", "c"], ["a", "b"]);
  expect(await recall()).toEqual({ a: "completed", b: "completed", c: "notStarted" });
});

it("includes a joined child that is cut off, and leaves out one that has left", async () => {
  const { world, sites, recall } = await fleet([], ["a", "b", "c"]);
  world.network.partition(["b"], ["hq"]);
  void sites["c"]?.stop();
  await world.run(30_000);
  expect(await recall()).toEqual({ a: "completed", b: "notStarted" });
});

it("includes an autonomous child that was stopped", async () => {
  const { world, sites, recall } = await fleet([], ["a", "b"], { autonomous: true });
  void sites["b"]?.stop();
  await world.run(3_000);
  expect(await recall()).toEqual({ a: "completed", b: "notStarted" });
});

it("waits for a missing child if the call is idempotent", async () => {
  const { start, recall } = await fleet(["a", "b", "c"], ["a", "b"]);
  const outcomes = recall({ idempotent: true });
  start("c");
  expect(await outcomes).toEqual({ a: "completed", b: "completed", c: "completed" });
});

it("reaches a quorum without the missing", async () => {
  const { recall } = await fleet(["a", "b", "c"], ["b", "c"]);
  expect(await recall({ until: { quorum: 2 } })).toMatchObject({ b: "completed", c: "completed" });
});
