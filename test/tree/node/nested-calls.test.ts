/** Calls that follow from a call which holds one of the same node's slots. */
import { expect, test } from "vitest";
import { sleep } from "../../../src/base/async/sleep.js";
import { type NodeOptions, pool } from "../../../src/index.js";
import { recorder } from "../../app/shop.js";
import { World } from "./kit.js";

/** The operation `go` waits, and then calls `go` at the next of its paths. */
async function startShop(options: Partial<NodeOptions> = {}) {
  const world = new World();
  const { logger, warnings } = recorder();
  const running = { now: 0, most: 0 };
  const commands: NodeOptions["commands"] = {
    go: async ([next, ...rest]: string[], context) => {
      running.most = Math.max(running.most, ++running.now);
      await sleep(world.clock, 20);
      if (next !== undefined) await context.call(next, "go", rest).finally(() => running.now--);
      else running.now--;
      return null;
    },
    fanOut: (count: number, context) =>
      Promise.all(Array.from({ length: count }, () => context.call("shop.b", "go", []))),
  };
  const shop = world.node({ path: "shop", logger, children: [pool("pool")] });
  const others = ["a", "b", "pool.c"].map((id) => world.node({ path: `shop.${id}`, logger, commands, ...options }));
  await world.up(shop, ...others);
  async function completedOf(count: number, [first = "", ...rest]: string[]): Promise<number> {
    const calls = Array.from({ length: count }, () => shop.call(first, "go", rest, { timeoutMs: 5_000 }));
    return (await world.settle(Promise.allSettled(calls))).filter(({ status }) => status === "fulfilled").length;
  }
  return { world, shop, warnings, running, completedOf };
}

test.for([
  ["shop.a", "shop.a"],
  ["shop.a", "shop.a", "shop.a", "shop.a"],
  ["shop.a", "shop.b", "shop.a"],
  ["shop.pool", "shop.pool"],
])("a burst of 600 calls along %j is answered", async (paths) => {
  const { completedOf, running, warnings } = await startShop();
  expect([await completedOf(600, paths), warnings]).toEqual([600, []]);
  expect(running.most).toBeLessThanOrEqual(256 * paths.length);
});

test("the calls of one fan-out wait for slots", async () => {
  const { world, shop, running } = await startShop();
  await world.settle(shop.call("shop.a", "fanOut", 600));
  expect(running.most).toBe(256);
});

test("with concurrency, a nested call waits, and its timeout is explained", async () => {
  const { completedOf, warnings } = await startShop({ concurrency: 2 });
  expect([await completedOf(1, ["shop.a", "shop.a"]), warnings]).toEqual([1, []]);
  expect(await completedOf(2, ["shop.a", "shop.a"])).toBe(0);
  const starved = warnings.filter(({ event }) => event === "node.nestedCallStarved");
  expect(starved.map(({ message }) => message)).toEqual([expect.stringContaining("leave out concurrency")]);
});
