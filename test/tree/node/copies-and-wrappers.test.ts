/** Programs may copy a handler's context, and wrap a child's node. */
import { expect, test } from "vitest";
import { createNode, type HandlerContext } from "../../../src/index.js";
import type { StartableNode } from "../../../src/tree/supervision/in-process.js";
import { World } from "./kit.js";

test.for([
  ["spread", (context: HandlerContext) => ({ ...context, user: "ada" })],
  ["assigned", (context: HandlerContext) => Object.assign({}, context)],
  ["frozen and spread", (context: HandlerContext) => ({ ...Object.freeze(context) })],
] as const)("a handler's context keeps every field when it is %s", async ([, copyOf]) => {
  const world = new World();
  let copy!: HandlerContext;
  const work = (_: unknown, context: HandlerContext): Promise<number> => {
    copy = copyOf(context);
    expect(copy.signal).toBe(context.signal);
    copy.progress(copy.remainingMs() > 0);
    return copy.request("quota");
  };
  const shop = world.node({ path: "shop", children: [{ id: "a" }], requests: { quota: () => 7 } });
  const a = world.node({ path: "shop.a", commands: { work } });
  await world.up(shop, a);
  const progress: unknown[] = [];
  const options = { meta: { tenant: "eu" }, onProgress: (value: unknown) => progress.push(value) };

  expect(await world.settle(shop.command("a", "work", null, options))).toBe(7);
  expect(progress).toEqual([true]);
  expect(copy).toMatchObject({ path: "shop.a", name: "work", caller: "shop", epoch: a.epoch, meta: options.meta });
  expect(copy.correlationId).toBe(copy.commandId);
  for (const call of [copy.call, copy.command, copy.tryCommand, copy.fanOut]) expect(call).toBeTypeOf("function");
});

test("a child's node may be a wrapper without a boot id", async () => {
  const world = new World();
  const shop = world.node({ path: "shop" });
  await world.up(shop);
  const wrap = (node: StartableNode): StartableNode => ({
    path: node.path,
    ended: node.ended,
    on: (name, listener) => node.on(name, listener),
    start: () => node.start(),
    stop: (options) => node.stop(options),
    shutdownTree: (options) => node.shutdownTree(options),
  });
  const started = shop.startChild({
    id: "a",
    start: ({ path, transport, clock }) => wrap(createNode({ path, transport, clock, commands: { one: () => 1 } })),
  });
  await world.settle(started);

  expect(await world.settle(shop.command("a", "one"))).toBe(1);
  await world.settle(shop.terminateChild("a"));
  expect(await world.settle(shop.restartChild("a"))).toMatchObject({ state: "running", generation: 2 });
  await world.end(shop);
});
