/** Watches of the store: every change, in order, once, whatever happens to hosts, connections and messages. */
import { expect, test } from "vitest";
import { createNode, memoryLog, type Node } from "../../src/index.js";
import { hosting, type StoreVersion, type StoreWatchOptions, stores } from "../../src/services.js";
import { codeOf } from "../../src/base/mishaps.js";
import type { World } from "../tree/node/kit.js";
import { SimulatedWorld } from "../../src/testing/index.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";

/** Reads in the background what a watch gives. */
function reader(node: Node, prefix: string, options: StoreWatchOptions = {}) {
  const seen: unknown[] = [];
  const read = async (): Promise<string> => {
    for await (const { value } of stores(node).watch(prefix, options)) seen.push(value);
    return "ended";
  };
  return { seen, over: read().catch(codeOf) };
}

const put = async (world: World, node: Node, key: string, value: unknown): Promise<number> =>
  (await world.settle(stores(node).put(key, value))).revision;

const upTo = (count: number): number[] => Array.from({ length: count }, (_, place) => place + 1);

test.for(ENGINES)(
  "$name: it gives each change below its prefix once, from a revision on, the changes of a transaction together",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const after = await put(world, a, "x/1", 0);
    await put(world, a, "x/1", 1);
    const [first, later] = [reader(b, "x/", { after }), reader(shop, "x/")];
    await world.run(1_000);
    await put(world, a, "y/1", "other");
    const both = ["x/2", "x/3"].map((key, place) => ({ type: "put", key, value: place + 2 }) as const);
    await world.settle(stores(shop).transaction({ success: both }));
    await world.settle(stores(a).delete("x/1"));
    const sinceMs = world.nowMs;
    await world.until(() => first.seen.length === 4 && later.seen.length === 3);
    expect(world.nowMs - sinceMs).toBeLessThan(100);
    await world.run(100_000);
    expect([first.seen, later.seen]).toEqual([
      [1, 2, 3, undefined],
      [2, 3, undefined],
    ]);
    await world.end(a, b);
    await world.end(shop);
    expect([await first.over, await later.over]).toEqual(["ended", "ended"]);
  },
);

test.for(ENGINES)(
  "$name: it ends with its signal and when the loop is left, also while nothing happens, and the host forgets it",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, store: { watchesMax: 1 } });
    const abort = new AbortController();
    const watch = reader(a, "x", { signal: abort.signal });
    await world.run(1_000);
    expect(await world.settle(reader(a, "y").over)).toBe("REQUEST_REFUSED");
    abort.abort();
    expect(await watch.over).toBe("ended");
    const waiting = stores(a).watch("x");
    const next = waiting.next();
    await world.run(1_000);
    expect(await waiting.return?.()).toEqual({ done: true, value: undefined });
    expect(await next).toEqual({ done: true, value: undefined });
    const after = await put(world, b, "x", 1);
    await put(world, b, "x", 2);
    const leave = async (): Promise<StoreVersion | null> => {
      for await (const change of stores(a).watch("x", { after })) return change;
      return null;
    };
    expect(await world.settle(leave())).toMatchObject({ value: 2 });
    expect(await reader(a, "x", { signal: AbortSignal.abort() }).over).toBe("ended");
    await world.run(30_000);
    const sinceMs = world.nowMs;
    await world.run(60_000);
    expect(world.sent("status.request", { sinceMs })).toEqual([]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a new host goes on with it, and with what was written before it was there",
  async (engine) => {
    const { world, log, shop, a, b } = await hostedTree({ engine });
    const watch = reader(a, "x");
    await world.run(1_000);
    await put(world, b, "x", 1);
    world.processOf(a).passes = () => false;
    await put(world, b, "x", 2);
    await world.settle(shop.stop({ timeoutMs: 1_000 }));
    world.processOf(a).passes = () => true;
    const second = world.node({ path: "shop", ...hosting(log) });
    await world.settle(second.start());
    await world.until(() => watch.seen.length === 2);
    await put(world, b, "x", 3);
    await world.until(() => watch.seen.length === 3, "a push of the second host", 1_000);
    expect(watch.seen).toEqual([1, 2, 3]);
    await world.end(a, b);
    await world.end(second);
  },
);

test.for(ENGINES)("$name: who was cut off for longer than its lease is told what it has missed", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine, leaseMs: 5_000 });
  const watch = reader(a, "x");
  await world.run(1_000);
  world.processOf(a).passes = () => false;
  for (const value of upTo(5)) await put(world, b, "x", value);
  await world.run(20_000);
  world.processOf(a).passes = () => true;
  await world.until(() => watch.seen.length === 5);
  await put(world, b, "x", 6);
  await world.until(() => watch.seen.length === 6, "a push by the new lease", 1_000);
  expect(watch.seen).toEqual(upTo(6));
  await world.end(a, b);
  await world.end(shop);
});

test.for(["push", "confirmation"])("a %s that gets lost is made good, without another change", async (what) => {
  const { world, shop, a, b } = await hostedTree({ leaseMs: 60_000 });
  const watch = reader(a, "x");
  await world.run(1_000);
  const process = world.processOf(what === "push" ? shop : a);
  process.passes = ({ subject }) => what === "push" && !subject.includes("shop.");
  await put(world, shop, "x", 1);
  // The host gives up one call to the node, and makes another.
  await world.run(6_000);
  process.passes = () => true;
  await world.until(() => watch.seen.length === 1, "the change", 2_500);
  await world.run(10_000);
  expect(watch.seen).toEqual([1]);
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: the older of two processes at a path, which nobody can push to any more, asks by itself",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const after = await put(world, a, "x", 0);
    const work = async (): Promise<unknown> => {
      for await (const { value } of stores(older).watch("x", { after })) return value;
      return null;
    };
    const older = world.node({ path: "shop.c", commands: { work } });
    await world.up(older);
    const done = shop.command("c", "work", null, { timeoutMs: 100_000 });
    await world.run(1_000);
    const newer = world.node({ path: "shop.c" });
    await world.up(newer);
    await put(world, a, "x", 1);
    expect(await world.settle(done)).toBe(1);
    await world.end(a, b, newer);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: a reader that is slow gets all", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const watch = stores(a).watch("x");
  const first = watch.next();
  await world.run(1_000);
  const values = upTo(300);
  await world.settle(Promise.all(values.map((value) => stores(b).put("x", value))));
  await world.run(10_000);
  const seen = [(await first).value?.value];
  while (seen.length < values.length) seen.push((await world.settle(watch.next())).value?.value);
  expect(seen).toEqual(values);
  await watch.return?.();
  await world.end(a, b);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: a revision that is gone, or never was, is refused; one that nothing concerns is kept in time",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, store: { historyMax: 20 } });
    const after = await put(world, b, "x", 0);
    const quiet = reader(a, "quiet");
    await world.run(1_000);
    for (const value of upTo(100)) await put(world, b, "x", value);
    const gone = stores(a).watch("x", { after });
    expect(await world.failure(gone.next())).toMatchObject({ code: "REQUEST_REFUSED", reason: "REVISION_GONE" });
    expect(await world.settle(reader(a, "x", { after: after + 1_000_000 }).over)).toBe("REQUEST_REFUSED");
    await world.run(60_000);
    await put(world, b, "quiet", 1);
    await world.until(() => quiet.seen.length === 1);
    await world.end(a, b);
    await world.end(shop);
    expect(await quiet.over).toBe("ended");
  },
);

test("a watch begins at the call, before its loop", async () => {
  const { world, a, b } = await hostedTree();
  await put(world, b, "x/0", 0);
  const watch = stores(a).watch("x/");
  await put(world, a, "x/1", 1);
  await put(world, b, "x/2", 2);
  const changes = await world.settle(Promise.all([watch.next(), watch.next()]));
  expect(changes).toMatchObject([{ value: { key: "x/1" } }, { value: { key: "x/2" } }]);
});

test("a watch that ends before its loop frees its place at the root", async () => {
  const { world, a } = await hostedTree({ store: { watchesMax: 1 } });
  await stores(a).watch("x/").return?.();
  await world.run(1_000);
  const over = new AbortController();
  stores(a).watch("x/", { signal: over.signal });
  await world.run(1_000);
  over.abort();
  const next = stores(a).watch("x/").next();
  await put(world, a, "x/1", 1);
  expect(await world.settle(next)).toMatchObject({ value: { key: "x/1" } });
});

test.for([0, 20, 40, 60, 80])("a write %i ms after a watch and a read is in one of the two", async (writeAtMs) => {
  const world = new SimulatedWorld({ seed: 1, network: { minDelayMs: 20, maxDelayMs: 20 } });
  world.process("shop", (here) => createNode({ path: "shop", ...here, ...hosting(memoryLog({ clock: here.clock })) }));
  const till = world.process("till", (here) => createNode({ path: "shop.till", ...here }));
  await world.run(3_000);
  const { seen } = reader(till, "price");
  const reading = stores(till).get("price");
  await world.run(writeAtMs);
  const writing = stores(world.node("shop")).put("price", 35);
  await world.run(1_000);
  await writing;
  expect([(await reading)?.value, ...seen]).toContain(35);
});

test("a write does not overtake a read that waits for a watch", async () => {
  const { world, a } = await hostedTree();
  await put(world, a, "coupon", 1);
  reader(a, "other/");
  const [read] = await world.settle(Promise.all([stores(a).get("coupon"), stores(a).delete("coupon")]));
  expect(read?.value).toBe(1);
});
