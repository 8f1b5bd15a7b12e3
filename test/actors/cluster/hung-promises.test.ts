/** Invoked promises that never settle, at a stop and after their state was left. */
import { expect, it } from "vitest";
import { createMachine, fromPromise } from "xstate";
import { actorKind, actors, attemptOf } from "../../../src/actors.js";
import { readGauges } from "../../../src/operations/telemetry/gauges.js";
import { logbook } from "../../tree/node/kit.js";
import { Cluster } from "./kit.js";

/** At the abort, the actor `polite` rejects, and `tidy` only cleans up. The others ignore it. */
function setUp() {
  const started: string[] = [];
  const src = fromPromise(({ self, signal }) => {
    const { id } = attemptOf(self);
    started.push(id);
    return new Promise((_, reject) => {
      if (id === "polite") signal.addEventListener("abort", reject);
      if (id === "tidy") signal.addEventListener("abort", () => {}, { once: true });
    });
  });
  const states = { working: { invoke: { id: "upload", src }, on: { cancel: "idle" } }, idle: {} };
  const kind = actorKind("job", createMachine({ initial: "working", states }), { promisesMax: 2, interruptionsMax: 1 });
  const cluster = new Cluster();
  const { lines, logger } = logbook();
  const host = async (name: string) => {
    const node = cluster.node(name, { logger });
    await cluster.settle(node.start());
    await cluster.settle(actors(node).host([kind], { state: cluster.state }));
    return node;
  };
  const named = (event: string) =>
    lines.filter((line) => line["event"] === event).map((line) => `${String(line["name"])} of ${String(line["id"])}`);
  return { started, cluster, host, named, jobs: () => actors(cluster.root).of(kind) };
}

it("short stops count no crash, and name the promises that they leave running", async () => {
  const { started, cluster, host, named, jobs } = setUp();
  let node = await host("a0");
  for (const id of ["deaf", "polite"]) await cluster.settle(jobs().create(id));
  for (const count of [1, 2, 3, 4]) {
    await cluster.settle(node.stop({ timeoutMs: 100 }));
    node = await host(`a${count}`);
    await cluster.world.run(1_000);
  }
  expect(started).toHaveLength(10);
  expect(named("handler.leftBehind")).toEqual([1, 2, 3, 4].map(() => "upload of job/deaf"));
});

it("a promise keeps its slot for a grace period after its state was left, and is then abandoned", async () => {
  const { started, cluster, host, named, jobs } = setUp();
  await host("a");
  for (const id of ["deaf", "polite", "third", "fourth"]) await cluster.settle(jobs().create(id));
  for (const id of ["deaf", "polite"]) await cluster.settle(jobs().send(id, { type: "cancel" }));
  await cluster.world.run(4_000);
  expect([started, named("handler.abandoned")]).toEqual([["deaf", "polite", "third"], []]);
  await cluster.world.run(2_000);
  expect([started.at(-1), named("handler.abandoned")]).toEqual(["fourth", ["upload of job/deaf"]]);
});

it("a promise that only cleans up at its abort does not count against liveness", async () => {
  const { cluster, host, jobs } = setUp();
  const node = await host("a");
  for (const id of ["deaf", "tidy"]) await cluster.settle(jobs().create(id));
  for (const id of ["deaf", "tidy"]) await cluster.settle(jobs().send(id, { type: "cancel" }));
  await cluster.world.run(6_000);
  const gauges = await cluster.settle(readGauges(node));
  expect(gauges.filter(([name]) => name === "handlers.abandoned")).toEqual([
    ["handlers.abandoned", 1, "invocation", "upload"],
  ]);
});
