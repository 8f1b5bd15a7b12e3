/**
 * Calls that come after their callers have given up. They began seconds later, with the time that had been left when they were
 * sent, although whoever was told "timed out" may have done the same in another way.
 */
import { describe, expect, test } from "vitest";
import type { Node } from "../../../../src/index.js";
import { type Publication, World } from "../kit.js";

/** A chain of three whose handlers tell that they began. */
async function chain(world: World) {
  const begun: string[] = [];
  const work = (name: string): void => void begun.push(name);
  const handlers = { requests: { work }, commands: { work } };
  const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { work } });
  const a = world.node({ path: "shop.a", children: [{ id: "x" }], commands: handlers.commands });
  const x = world.node({ path: "shop.a.x", commands: handlers.commands });
  await world.up(shop, a, x);
  await world.run(5_000);
  return { shop, a, x, begun };
}

/** What a node publishes lies in a buffer from now on, as while a server stands still; returns how to let go of it. */
function hold(world: World, node: Node): () => void {
  const process = world.processOf(node);
  const held: Publication[] = [];
  process.passes = (publication) => held.push(publication) === 0;
  return () => {
    process.passes = () => true;
    for (const { subject, payload } of held) world.broker.publish(subject, payload);
  };
}

type Chain = Awaited<ReturnType<typeof chain>>;

const calls: Record<string, { readonly from: "shop" | "x"; readonly give: (nodes: Chain) => Promise<unknown> }> = {
  "command to a child": { from: "shop", give: ({ shop }) => shop.command("a", "work", "late", { timeoutMs: 1_000 }) },
  "command to a grandchild": {
    from: "shop",
    give: ({ shop }) => shop.command("a.x", "work", "late", { timeoutMs: 1_000 }),
  },
  "command to all": {
    from: "shop",
    give: ({ shop }) => shop.fanOut("*", "work", "late", { timeoutMs: 1_000 }).outcomes,
  },
  request: { from: "x", give: ({ x }) => x.request("work", "late", { timeoutMs: 1_000 }) },
  "call by path": { from: "x", give: ({ x }) => x.call("shop.a", "work", "late", { timeoutMs: 1_000 }) },
};

describe("a call that lay in a buffer until its caller had given up does not begin", () => {
  test.each(Object.entries(calls))("%s", async (_, { from, give }) => {
    const world = new World();
    const nodes = await chain(world);
    const letGo = hold(world, nodes[from]);
    await world.settle(give(nodes).catch(() => {}));
    await world.run(2_000);
    letGo();
    await world.settle(nodes.shop.command("a", "work", "in time"));
    await world.settle(nodes.x.request("work", "in time"));
    expect(nodes.begun).toEqual(["in time", "in time"]);
  });
});

test("a command that waited at its child for one that was lost does not begin after its deadline", async () => {
  const world = new World();
  const { shop, begun } = await chain(world);
  const process = world.processOf(shop);
  process.passes = ({ kinds }) => !kinds.includes("command.run");
  const first = shop.command("a", "work", "first");
  await world.run(100);
  process.passes = ({ frame }) => frame?.messages.every(({ seq }) => seq !== 1) === true;
  await world.settle(shop.command("a", "work", "late", { timeoutMs: 1_000 }).catch(() => {}));
  await world.run(1_000);
  process.passes = () => true;
  await world.settle(first);
  await world.settle(shop.command("a", "work", "last"));
  expect(begun).toEqual(["first", "last"]);
});

test("a command that was cancelled while the transport was disconnected does not begin afterwards", async () => {
  const world = new World();
  const { shop, x, begun } = await chain(world);
  const controller = new AbortController();
  const { signal } = controller;
  world.processOf(shop).disconnect();
  const cancelled = [
    shop.tryCommand("a", "work", "late", { signal }),
    shop.tryCommand("a.x", "work", "late", { signal }),
  ];
  await world.run(1_000);
  controller.abort();
  expect(await world.settle(Promise.all(cancelled))).toMatchObject([{ status: "cancelled" }, { status: "cancelled" }]);
  world.processOf(shop).reconnect();
  await world.settle(shop.command("a.x", "work", "in time"));
  await world.settle(x.request("work", "in time"));
  expect(begun).toEqual(["in time", "in time"]);
});

test("a command of two callers begins as long as one of them waits", async () => {
  const world = new World();
  const { shop, begun } = await chain(world);
  world.processOf(shop).disconnect();
  const [hasty, patient] = [1_000, 60_000].map((timeoutMs) =>
    shop.tryCommand("a", "work", "once", { commandId: "one", idempotent: true, timeoutMs }),
  );
  expect(await world.settle(hasty as Promise<unknown>)).toMatchObject({ status: "timedOut" });
  world.processOf(shop).reconnect();
  expect(await world.settle(patient as Promise<unknown>)).toMatchObject({ status: "completed" });
  expect(begun).toEqual(["once"]);
});

test("a process whose clock stood still with it, as a paused virtual machine's does, has commands refused for seconds only", async () => {
  const world = new World();
  const process = world.process();
  let pausedAtMs = Infinity;
  const now = (): number => Math.min(world.nowMs, Math.max(pausedAtMs, world.nowMs - 3_000));
  Object.assign(process.clock, { now });
  const shop = world.node({ path: "shop", children: [{ id: "a" }], process });
  await world.up(shop, world.node({ path: "shop.a", commands: { work: () => "done" } }));
  await world.run(5_000);
  pausedAtMs = world.nowMs;
  await world.run(10_000);
  expect(await world.settle(shop.command("a", "work", "", { timeoutMs: 1_000 }))).toBe("done");
});
