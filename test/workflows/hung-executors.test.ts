/** Executors that never return, at a stop and after a timeout. */
import { describe, expect, it } from "vitest";
import { memoryLog, type Node } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { type Executor, serveSteps, workflows, type WorkflowsOptions, workSteps } from "../../src/workflows.js";
import { forever, logbook, World } from "../tree/node/kit.js";
import { settling } from "./kit.js";

async function setUp() {
  const world = new World();
  const { lines, logger } = logbook();
  const shop = world.node({ path: "shop", ...hosting(memoryLog()) });
  await world.settle(shop.start());
  const starts: { readonly atMs: number; readonly signal: AbortSignal }[] = [];
  const hang: Executor = ({ signal }) => {
    starts.push({ atMs: world.nowMs, signal });
    return forever();
  };
  const heed: Executor = ({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject));
  const executors = { hang, heed, ok: () => "ok", bad: () => Promise.reject(new Error("broken")) };
  const member = async (name: string): Promise<Node> => {
    const node = world.node({ path: `shop.${name}`, logger });
    await world.up(shop, node);
    return node;
  };
  const orchestrator = async (name: string, options: WorkflowsOptions = {}) => {
    const node = await member(name);
    return { node, flows: settling(world, workflows(node, { executors, ...options })) };
  };
  const started = (count: number) => world.until(() => starts.length >= count, `start ${count}`);
  const named = (event: string) => lines.filter((line) => line["event"] === event).map((line) => line["id"]);
  const reasons = () => starts.map(({ signal }) => signal.reason?.reason);
  return { world, executors, starts, member, orchestrator, started, named, reasons };
}

describe("an orderly stop", () => {
  it.each([
    ["a step", [{ id: "hang" }]],
    [
      "an undo step",
      [
        { id: "ok", undo: "hang" },
        { id: "bad", dependencies: ["ok"] },
      ],
    ],
  ])("hands %s over without an interruption, and names only what it leaves running", async (_, steps) => {
    const { world, orchestrator, started, named, reasons } = await setUp();
    let { node, flows } = await orchestrator("a0");
    await flows.start(steps, { id: "r" });
    await flows.start([{ id: "heed" }]);
    for (const count of [1, 2, 3]) {
      await started(count);
      await world.settle(node.stop({ timeoutMs: 100 }));
      ({ node, flows } = await orchestrator(`a${count}`));
    }
    await started(4);
    expect(JSON.stringify(await flows.get("r"))).not.toMatch(/"interruptions":[1-9]/);
    expect(reasons()).toEqual(["stop", "stop", "stop", undefined]);
    expect(named("handler.leftBehind")).toEqual([1, 2, 3].map(() => expect.stringMatching(/^r\//)));
  });

  it("counts no failure that a later hook causes", async () => {
    const { world, orchestrator } = await setUp();
    let fail: ((error: Error) => void) | undefined;
    const query = () => new Promise((_, reject) => (fail = reject));
    const { node, flows } = await orchestrator("a", { executors: { ok: query } });
    const id = await flows.start([{ id: "ok" }]);
    await world.until(() => fail !== undefined, "the step");
    node.onStop("database", () => fail?.(new Error("the pool is closed")));
    await world.settle(node.stop({ timeoutMs: 1_000 }));
    expect((await (await orchestrator("b")).flows.result(id)).status).toBe("completed");
  });

  it("of a node that serves a step counts no interruption", async () => {
    const { world, executors, member, orchestrator, started, named, reasons } = await setUp();
    const { flows } = await orchestrator("a");
    await flows.start([{ id: "hang", node: "shop.b" }], { id: "r" });
    for (const count of [1, 2]) {
      const node = await member("b");
      serveSteps(node, executors);
      await started(count);
      await world.settle(node.stop({ timeoutMs: 1_000 }));
    }
    await world.run(1_000);
    expect((await flows.get("r")).steps["hang"]?.interruptions ?? 0).toBe(0);
    expect(reasons()).toEqual(["stop", "stop"]);
    expect(named("handler.leftBehind")).toEqual(["r/hang", "r/hang"]);
  });
});

describe("an executor that outlives its timeout", () => {
  it("keeps its run's slot for the grace period, and is then abandoned", async () => {
    const { world, starts, orchestrator, named, reasons } = await setUp();
    const { flows } = await orchestrator("a", { runsMax: 1 });
    await flows.start([{ id: "hang", timeoutMs: 1_000 }], { id: "r" });
    await world.run(2_000);
    expect(await flows.get("r")).toMatchObject({ status: "failed" });
    expect(named("handler.abandoned")).toEqual([]);
    await flows.run([{ id: "ok" }]);
    expect(world.nowMs - Number(starts[0]?.atMs)).toBeGreaterThanOrEqual(6_000);
    expect(named("handler.abandoned")).toEqual(["r/hang"]);
    expect(reasons()).toEqual(["timeout"]);
  });

  it("delays a retry at another orchestrator too", async () => {
    const { world, starts, orchestrator, started } = await setUp();
    const { flows } = await orchestrator("a", { runsMax: 1 });
    await flows.start([{ id: "hang", timeoutMs: 20_000, retry: { maxAttempts: 2, initialDelayMs: 12_000 } }]);
    await orchestrator("b");
    await world.run(39_000);
    await started(2);
    expect(Number(starts[1]?.atMs) - Number(starts[0]?.atMs)).toBeGreaterThanOrEqual(40_000);
  });

  it("delays a retry at another worker too", async () => {
    const { world, executors, starts, member, orchestrator, started } = await setUp();
    for (const name of ["b", "c"]) await world.settle(workSteps(await member(name), executors));
    const { flows } = await orchestrator("a");
    await flows.start([{ id: "hang", needs: [], timeoutMs: 8_000, retry: { initialDelayMs: 10 } }]);
    await started(2);
    expect(Number(starts[1]?.atMs) - Number(starts[0]?.atMs)).toBeCloseTo(16_000, -3);
  });

  it("is abandoned at a node that serves it", async () => {
    const { world, executors, member, orchestrator, named, reasons } = await setUp();
    serveSteps(await member("b"), executors);
    await (await orchestrator("a")).flows.start([{ id: "hang", node: "shop.b", timeoutMs: 1_000 }], { id: "r" });
    await world.run(7_000);
    expect(reasons()).toEqual(["timeout"]);
    expect(named("handler.abandoned")).toEqual(["r/hang"]);
  });

  it("keeps its run's slot after a cancellation", async () => {
    const { world, starts, orchestrator, started } = await setUp();
    const { flows } = await orchestrator("a", { runsMax: 1 });
    await flows.start([{ id: "hang", timeoutMs: 2_000 }], { id: "r" });
    await started(1);
    await flows.cancel("r", { mode: "immediate" });
    await flows.run([{ id: "ok" }]);
    expect(world.nowMs - Number(starts[0]?.atMs)).toBeGreaterThanOrEqual(7_000);
  });

  it("gets the rest of its timeout after a cancellation", async () => {
    const { world, orchestrator, started, named, reasons } = await setUp();
    const { flows } = await orchestrator("a");
    await flows.start([{ id: "hang", timeoutMs: 10_000 }], { id: "r" });
    await started(1);
    await flows.cancel("r", { mode: "immediate" });
    await world.run(19_000);
    expect([reasons(), named("handler.abandoned")]).toEqual([["cancelled"], []]);
    await world.run(2_000);
    expect(named("handler.abandoned")).toEqual(["r/hang"]);
  });
});
