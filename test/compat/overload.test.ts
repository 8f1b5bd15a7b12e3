/** An overloaded node whose parent runs 0.6.0, and the other way round. */
import { expect, test } from "vitest";
import { createNode } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { offer, work } from "../simulation/peaks/load.js";

const current = { createNode };
const old = await loadPackedRelease<typeof current>("60b15800");

async function mixed(above: typeof current, below: typeof current) {
  const world = new SimulatedWorld({ seed: 1 });
  const limits = { concurrency: 1, queueMax: 20, commands: { export: () => work(world.clock, 500) } };
  const shop = world.process("shop", (here) => above.createNode({ path: "shop", ...here }));
  world.process("orders", (here) => below.createNode({ path: "shop.orders", ...here, ...limits }));
  world.process("prices", (here) => createNode({ path: "shop.orders.prices", ...here, commands: { price: () => 5 } }));
  await world.run(3_000);
  return { world, shop };
}

test("an older parent gets answers from an overloaded child, and learns which calls were skipped", async () => {
  const { world, shop } = await mixed(old, current);
  const calls = offer(world.clock, 4, [0, 20_000], () =>
    shop.call("shop.orders", "export", null, { timeoutMs: 2_000 }),
  );
  await world.run(23_000);
  expect(calls.answered).toBeGreaterThanOrEqual(36);
  expect(calls.errors.at(-1)).toMatchObject({ status: "notStarted", code: "DEADLINE_EXCEEDED" });
});

test("calls pass through an older child whose queue is full, and its own calls lose nothing", async () => {
  const { world, shop } = await mixed(current, old);
  const own = offer(world.clock, 1_000, [0, 40], () => shop.call("shop.orders", "export"));
  const price = (): Promise<unknown> => shop.call("shop.orders.prices", "price", null, { timeoutMs: 300 });
  const passing = offer(world.clock, 100, [100, 3_100], price);
  await world.run(22_000);
  expect([own.answered, passing.answered]).toEqual([40, 300]);
});
