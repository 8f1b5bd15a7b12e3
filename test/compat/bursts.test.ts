/** Hot actors and bursts of nested calls, between this release and 0.8.0. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import * as actorsEntry from "../../src/actors.js";
import * as index from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { offer, work } from "../simulation/peaks/load.js";

const current = { ...index, ...actorsEntry };
const old = await loadPackedRelease<typeof current>("cc7d8752");
const releases = { current, old };

test.each([
  ["current", "old"],
  ["old", "current"],
] as const)("a caller of the %s release keeps a slow actor of the %s one answering", async (caller, owner) => {
  const world = new SimulatedWorld({ seed: 1 });
  let last: Promise<unknown> = Promise.resolve();
  // The schema takes 20 ms for one event at a time.
  const validate = (value: unknown): Promise<{ value: { type: "add" } }> => {
    last = last.then(() => work(world.clock, 20));
    return last.then(() => ({ value: value as { type: "add" } }));
  };
  const events = { "~standard": { version: 1, vendor: "test", validate } } as const;
  world.process("root", (here) => index.createNode({ path: "shop", ...here, ...hosting(index.memoryLog(here)) }));
  const host = world.process("host", (here) => releases[owner].createNode({ path: "shop.host", ...here }));
  const web = world.process("web", (here) => releases[caller].createNode({ path: "shop.web", ...here }));
  await world.run(3_000);
  void releases[owner].actors(host).host([releases[owner].actorKind("counter", createMachine({}), { events })]);
  await world.run(5_000);
  const counters = releases[caller].actors(web).of("counter");
  void counters.create("hot");
  await world.run(3_000);
  const load = offer(world.clock, 100, [0, 25_000], () => counters.send("hot", { type: "add" }, { timeoutMs: 1_500 }));
  await world.run(10_000);
  const before = load.answered;
  await world.run(15_000);
  expect(load.answered - before).toBeGreaterThan(0.7 * 50 * 15);
});

test("a burst on a child of 0.8.0 that is called back by its sibling is answered", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const commands: index.NodeOptions["commands"] = {
    place: (_, context) => context.call("shop.stock", "reserve"),
    reserve: (_, context) => context.call("shop.orders", "read"),
    read: () => 2,
  };
  const shop = world.process("shop", (here) => index.createNode({ path: "shop", ...here }));
  for (const id of ["orders", "stock"])
    world.process(id, (here) => old.createNode({ path: `shop.${id}`, ...here, commands, queueMax: 64 }));
  await world.run(3_000);
  const burst = Promise.all(
    Array.from({ length: 600 }, () => shop.tryCommand("orders", "place", null, { timeoutMs: 4_000 })),
  );
  await world.run(5_000);
  expect((await burst).filter(({ status }) => status === "completed")).toHaveLength(600);
});
