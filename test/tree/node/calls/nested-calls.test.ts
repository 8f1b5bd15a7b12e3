/** Calls that follow from a call which holds one of the same node's slots. */
import { expect, test } from "vitest";
import { sleep } from "../../../../src/base/async/sleep.js";
import { codeOf } from "../../../../src/base/mishaps.js";
import { createNode, type NodeOptions, pool } from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { recorder } from "../../../app/shop.js";
import { World } from "../kit.js";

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

test.for([
  ["shop.a", "shop.b", "shop.a"],
  ["shop.a", "shop.b", "shop.a", "shop.b", "shop.a"],
  ["shop.a", "shop.pool", "shop.a"],
  ["shop.pool", "shop.a", "shop.pool"],
])("a burst beyond queueMax along %j is answered", async (paths) => {
  const { completedOf, running, warnings } = await startShop();
  expect([await completedOf(1_600, paths), warnings]).toEqual([1_600, []]);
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

/** The handler `send` makes numbered calls of its own node in bursts, directly or through another node. */
async function sendNumbers(sender: string, bursts: readonly number[], tookMs: (number: number) => number) {
  const world = new World();
  const started: number[] = [];
  const commands: NodeOptions["commands"] = {
    begin: (_, context) => context.call(sender, "send", null),
    send: async (_, context) => {
      const calls: Promise<unknown>[] = [];
      for (const size of bursts) {
        for (let n = 0; n < size; n++) calls.push(context.call("shop.a", "take", calls.length).catch(codeOf));
        await sleep(world.clock, 100);
      }
      return (await Promise.all(calls)).filter((code) => code !== null);
    },
    take: async (number: number) => {
      started.push(number);
      await sleep(world.clock, tookMs(number));
      return null;
    },
  };
  const shop = world.node({ path: "shop" });
  await world.up(shop, ...["a", "b"].map((id) => world.node({ path: `shop.${id}`, commands })));
  const errorCodes = await world.settle(shop.call<string[]>("shop.a", "begin", null));
  return { started, errorCodes };
}

test.for(["shop.a", "shop.b"])("nested calls from %s do not overtake those that wait", async (sender) => {
  const { started } = await sendNumbers(sender, [600, 10], (number) => (number < 100 ? 50 : 500));
  expect(started).toEqual(Array.from({ length: 610 }, (_, number) => number));
});

test("nested calls beyond queueMax wait at their sender", async () => {
  const { errorCodes } = await sendNumbers("shop.b", [500, 500, 500, 500], () => 500);
  expect(errorCodes.length).toBe(0);
});

test("nested calls that have waited for the lease start in order", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const started: number[] = [];
  const { logger, warnings } = recorder();
  const shop = world.process("shop", (here) => createNode({ path: "shop", ...here, logger }));
  world.process("shop.a", (here) => {
    const commands: NodeOptions["commands"] = {
      send: async (_, context) => {
        await sleep(here.clock, 2_000);
        return Promise.all([0, 1, 2].map((number) => context.call("shop.a", "take", number)));
      },
      take: (number: number) => started.push(number),
    };
    return createNode({ path: "shop.a", ...here, logger, commands });
  });
  await world.run(5_000);
  const sending = shop.call("shop.a", "send", null);
  await world.run(1_000);
  world.host("shop.a").pause(2_500);
  await world.run(10_000);
  expect(warnings.map(({ event }) => event)).toContain("node.stalled");
  expect([await sending, started]).toEqual([
    [1, 2, 3],
    [0, 1, 2],
  ]);
});
