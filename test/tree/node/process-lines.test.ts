/** What happens to a whole process is logged once for each logger, however many nodes it has. */
import { expect, it } from "vitest";
import { createNode } from "../../../src/index.js";
import { SimulatedWorld } from "../../../src/testing/world/simulated-world.js";

function warningsLogger() {
  const events: unknown[] = [];
  const keep = ({ event }: { event?: unknown }): void => void events.push(event);
  return { events, logger: { debug() {}, info() {}, warn: keep, error: keep } };
}

/** Five nodes in one process, of which the last has a logger of its own. */
async function crowd() {
  const world = new SimulatedWorld({ seed: 1 });
  const [shared, own] = [warningsLogger(), warningsLogger()];
  world.process("hq", (here) => createNode({ path: "hq", ...here }));
  world.process("shops", (here) => {
    for (const id of ["a", "b", "c"]) void createNode({ path: `hq.${id}`, ...here, logger: shared.logger }).start();
    void createNode({ path: "hq.d", ...here, logger: own.logger }).start();
    return createNode({ path: "hq.e", ...here, logger: shared.logger });
  });
  await world.run(3_000);
  const counts = (event: string): number[] =>
    [shared, own].map(({ events }) => events.filter((each) => each === event).length);
  return { world, counts };
}

it("logs each outage once", async () => {
  const { world, counts } = await crowd();
  for (const _ of [1, 2]) {
    world.host("shops").disconnect();
    await world.run(1_000);
    world.host("shops").reconnect();
    await world.run(5_000);
  }
  expect(counts("transport.disconnected")).toEqual([2, 2]);
});

it("logs each stall once", async () => {
  const { world, counts } = await crowd();
  for (const _ of [1, 2]) {
    world.host("shops").pause(6_000);
    await world.run(20_000);
  }
  expect(counts("node.stalled")).toEqual([2, 2]);
});
