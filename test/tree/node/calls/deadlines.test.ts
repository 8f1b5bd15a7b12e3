/** No handler works on for a caller who has given up: its signal aborts within a second, or as soon as the word can come. */
import { describe, expect, test } from "vitest";
import type { Commands, HandlerContext, Node } from "../../../../src/index.js";
import { forever, World } from "../kit.js";

/** A chain of three, each with a handler that hangs and keeps its signal. */
async function chain(world: World) {
  const signals: AbortSignal[] = [];
  const hang = (_: unknown, { signal }: HandlerContext): Promise<never> => (signals.push(signal), forever());
  const commands: Commands = { hang };
  const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { hang } });
  const a = world.node({ path: "shop.a", children: [{ id: "x" }], commands });
  const x = world.node({ path: "shop.a.x", commands });
  await world.up(shop, a, x);
  return { shop, a, x, isAborted: () => signals.map(({ aborted }) => aborted) };
}

/** A call with a signal, from one end of the chain to the other. */
const calls: Record<string, (ends: { shop: Node; x: Node }, signal: AbortSignal) => Promise<unknown>> = {
  command: ({ shop }, signal) => shop.tryCommand("a.x", "hang", {}, { signal, timeoutMs: 600_000 }),
  request: ({ x }, signal) => x.request("hang", {}, { signal, timeoutMs: 600_000 }).catch(() => {}),
};

// Cancels were sent five times within two seconds, and never again.
describe.each(Object.keys(calls))("a %s that is cancelled", (kind) => {
  async function underWay(world: World) {
    const { shop, a, x, isAborted } = await chain(world);
    const controller = new AbortController();
    const outcome = calls[kind]?.({ shop, x }, controller.signal);
    await world.run(100);
    expect(isAborted()).toEqual([false]);
    return { shop, a, x, isAborted, controller, outcome };
  }

  test("while a relay is cut off: the handler is told after its return", async () => {
    const world = new World();
    const { a, isAborted, controller } = await underWay(world);
    world.processOf(a).disconnect();
    await world.run(100);
    controller.abort();
    await world.run(5_000);
    expect(isAborted()).toEqual([false]);
    world.processOf(a).reconnect();
    await world.until(() => isAborted()[0] === true, "the abort", 5_000);
  });

  test("while root and relay do not hear each other and part: the handler is told when they meet again", async () => {
    const world = new World();
    const { a, shop, isAborted, controller } = await underWay(world);
    world.processOf(shop).passes = () => false;
    world.processOf(a).passes = ({ subject }) => !subject.endsWith("up.shop.a");
    controller.abort();
    await world.run(30_000);
    expect(shop.child("a")?.link).not.toBe("alive");
    expect(isAborted()).toEqual([false]);
    for (const node of [shop, a]) world.processOf(node).passes = () => true;
    await world.until(() => shop.child("a")?.link === "alive");
    await world.run(1_000);
    expect(isAborted()).toEqual([true]);
  });
});

describe("a caller's deadline", () => {
  test("holds when the relay, the caller, or both have died", async () => {
    for (const victims of [["a"], ["shop"], ["a", "shop"]] as const) {
      const world = new World();
      const nodes = await chain(world);
      void nodes.shop.tryCommand("a.x", "hang", {}, { timeoutMs: 5_000, idempotent: true });
      await world.run(1_000);
      for (const victim of victims) world.kill(nodes[victim]);
      await world.run(3_900);
      expect(nodes.isAborted()).toEqual([false]);
      await world.run(200);
      expect(nodes.isAborted()).toEqual([true]);
    }
  });

  test("that passed while the command was on its way is told right after it", async () => {
    const world = new World();
    const { shop, x, isAborted } = await chain(world);
    // As a client does that keeps what is published while its connection is down.
    world.processOf(x).stop();
    const outcome = shop.tryCommand("a.x", "hang", {}, { timeoutMs: 2_000 });
    expect(await world.settle(outcome)).toMatchObject({ status: "timedOut" });
    await world.run(2_000);
    world.processOf(x).continue();
    await world.run(1_000);
    expect(isAborted().filter((aborted) => !aborted)).toEqual([]);
  });
});

test("a restarted relay passes on what becomes of an idempotent command: its handler goes on, and is told of a cancel", async () => {
  const world = new World();
  const { shop, a, isAborted } = await chain(world);
  const controller = new AbortController();
  const options = { idempotent: true, timeoutMs: 600_000, signal: controller.signal };
  void shop.tryCommand("a.x", "hang", {}, options);
  await world.run(100);
  world.kill(a);
  await world.up(world.node({ path: "shop.a", children: [{ id: "x" }] }));
  await world.run(1_000);
  expect(isAborted()).toEqual([false]);
  controller.abort();
  await world.run(1_000);
  expect(isAborted()).toEqual([true]);
});
