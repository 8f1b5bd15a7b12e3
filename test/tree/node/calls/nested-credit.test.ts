/** Nested calls that reach a node's parent while their own burst holds all of the node's credit. */
import { expect, test } from "vitest";
import { sleep } from "../../../../src/base/async/sleep.js";
import { codeOf } from "../../../../src/base/mishaps.js";
import { type NodeOptions, pool } from "../../../../src/index.js";
import { World } from "../kit.js";

type Commands = NonNullable<NodeOptions["commands"]>;

const range = (length: number): number[] => Array.from({ length }, (_, number) => number);

/** The operation `go` waits, and then calls `go` at the next of its paths, `width` times at the last. */
async function startShop(paths: readonly string[], root: Partial<NodeOptions> = {}, width = 1) {
  const world = new World();
  const running = new Map<string, { now: number; most: number; all: number }>();
  const commandsAt = (path: string): Commands => {
    const count = { now: 0, most: 0, all: 0 };
    running.set(path, count);
    return {
      go: async ([next, ...rest]: string[], context) => {
        count.all++;
        count.most = Math.max(count.most, ++count.now);
        await sleep(world.clock, 20);
        const calls =
          next === undefined ? [] : range(rest.length === 0 ? width : 1).map(() => context.call(next, "go", rest));
        await Promise.all(calls).finally(() => count.now--);
        return null;
      },
      fanOut: async ([size, first, ...rest]: [number, string, ...string[]], context) =>
        (await Promise.all(range(size).map(() => context.call(first, "go", rest)))).length,
    };
  };
  const shop = world.node({ path: "shop", children: [pool("pool")], ...root });
  await world.up(shop, ...paths.map((path) => world.node({ path, commands: commandsAt(path), queueMax: 64 })));
  /** Returns how many calls had each outcome. */
  async function burst(count: number, [first = "", ...rest]: readonly string[]): Promise<Record<string, number>> {
    const calls = range(count).map(() =>
      shop.call(first, "go", rest, { timeoutMs: 3_000 }).then(() => "answered", codeOf),
    );
    const counts: Record<string, number> = {};
    for (const outcome of await world.settle(Promise.all(calls))) counts[outcome] = (counts[outcome] ?? 0) + 1;
    return counts;
  }
  return { world, shop, running, burst };
}

test("a burst that is called back through a cousin is answered", async () => {
  const { burst } = await startShop(["shop.a", "shop.a.x", "shop.b", "shop.b.y"]);
  expect(await burst(380, ["shop.a.x", "shop.b.y", "shop.a.x"])).toEqual({ answered: 380 });
});

test("a burst whose handlers are each called back several times is answered", async () => {
  const { burst } = await startShop(["shop.a", "shop.b"], {}, 3);
  expect(await burst(500, ["shop.a", "shop.b", "shop.a"])).toEqual({ answered: 500 });
});

test("a burst that is itself one fan-out is called back in parallel", async () => {
  const { world, shop } = await startShop(["shop.a", "shop.b", "shop.c"]);
  const input = [600, "shop.a", "shop.b", "shop.a"];
  expect(await world.settle(shop.call("shop.c", "fanOut", input, { timeoutMs: 2_000 }))).toBe(600);
});

test("a burst beyond linkQueueMax loses only the calls that find no place", async () => {
  const { burst } = await startShop(["shop.a", "shop.b"], { linkQueueMax: 400 });
  const { answered = 0, OVERLOADED: rejected = 0 } = await burst(1_000, ["shop.a", "shop.b", "shop.a"]);
  expect([answered, rejected]).toEqual([464, 536]);
});

test.for([1, 3])("a burst on a pool of several members that calls it back %i times is answered", async (width) => {
  const { burst } = await startShop(["shop.b", "shop.pool.x", "shop.pool.y"], {}, width);
  expect(await burst(900, ["shop.pool", "shop.b", "shop.pool"])).toEqual({ answered: 900 });
});

test("a member's wide fan-out to its own pool is still spread evenly", async () => {
  const { world, shop, running } = await startShop(["shop.pool.x", "shop.pool.y"]);
  await world.settle(shop.call("shop.pool", "fanOut", [1_500, "shop.pool"]));
  for (const { all } of running.values()) expect(Math.abs(all - 750)).toBeLessThan(50);
});

test("a confined child calls a burst back within its callsMax", async () => {
  const confine: NodeOptions["confine"] = (id) => (id === "b" ? { calls: ["shop.a"], callsMax: 16 } : "trusted");
  const { burst, running } = await startShop(["shop.a", "shop.b"], { confine });
  expect(await burst(500, ["shop.a", "shop.b", "shop.a"])).toEqual({ answered: 500 });
  expect(running.get("shop.a")?.most).toBe(256 + 16);
});

test("with concurrency, nested calls that find the queue full wait for credit, and start in order", async () => {
  const world = new World();
  const started: number[] = [];
  const commands: Commands = {
    begin: (_, context) => context.call("shop.b", "send", null),
    send: (_, context) => Promise.all(range(5).map((number) => context.call("shop.a", "take", number))),
    take: (number: number) => started.push(number),
    wait: () => sleep(world.clock, 100).then(() => null),
  };
  const shop = world.node({ path: "shop" });
  const a = world.node({ path: "shop.a", commands, concurrency: 2, queueMax: 4, logger: "silent" });
  await world.up(shop, a, world.node({ path: "shop.b", commands }));
  const calls = [shop.call("shop.a", "begin", null), ...range(20).map(() => shop.call("shop.a", "wait", null))];
  await world.settle(Promise.all(calls));
  expect(started).toEqual(range(5));
});
