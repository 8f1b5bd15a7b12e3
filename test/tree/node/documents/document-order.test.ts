/** No call or event overtakes a document. */
import { describe, expect, it } from "vitest";
import { assign, createMachine, fromPromise } from "xstate";
import { callTree, createNode, machineAt, type Node, type NodeFactory, nodeOf, pool } from "../../../../src/index.js";
import { stage } from "../../../machine-nodes/stage.js";

const IDS = ["a", "b", "c"];

/** Answers with what its listener has last heard. */
const till: NodeFactory = ({ path, transport, clock }) => {
  let price: unknown = null;
  const node = createNode({ path, transport, clock, logger: "silent", commands: { price: () => price } });
  node.on("sync.received", ({ document }) => void (price = (document as { price: unknown }).price));
  return node;
};

async function shop(where: "thread" | "network", options = {}) {
  const { world, add, settled } = stage();
  const children = IDS.map((id) => (where === "thread" ? { id, start: till } : { id, remote: true as const }));
  const root = add("shop", { children, ...options });
  if (where === "network")
    for (const id of IDS) world.process(id, (here) => till({ path: `shop.${id}`, ...here } as never) as Node);
  await world.run(3_000);
  return { world, root, settled };
}

const valuesOf = async (root: Node, targets: "*" | string[]): Promise<unknown[]> =>
  (await root.fanOut(targets, "price").outcomes).map((each) => each.status === "completed" && each.value);

const WAYS: [string, (root: Node) => Promise<unknown[]>][] = [
  ["command", (root) => Promise.all(IDS.map((id) => root.command(id, "price")))],
  ["call", (root) => Promise.all(IDS.map((id) => root.call(`shop.${id}`, "price", null, { urgent: true })))],
  ["fan-out to all", (root) => valuesOf(root, "*")],
  ["fan-out to a list", (root) => valuesOf(root, IDS)],
];

const SOURCES: [string, (price: number) => unknown][] = [
  ["shared", (price) => ({ price })],
  ["own", (price) => () => ({ price })],
];

describe.each(["thread", "network"] as const)("with children in the %s", (where) => {
  describe.each(SOURCES)("and a %s document", (_, documentOf) => {
    it.each(WAYS)("a %s follows it, also when frames are lost and reordered", async (__, ask) => {
      const { world, root, settled } = await shop(where);
      world.network.setFaults({ minDelayMs: 1, maxDelayMs: 40, drop: 0.1, reorder: true });
      for (let price = 1; price <= 10; price++) {
        root.synchronize(documentOf(price));
        if (price % 2 === 0) await world.run(2);
        expect(await settled(ask(root))).toEqual([price, price, price]);
      }
    });

    it.each<[string, object]>([
      ["callTree", { invoke: { src: callTree("shop.a", "price"), onDone: { actions: "keep" } } }],
      ["an invoked fan-out", { invoke: { src: "fanOut", onDone: { actions: "keep" } } }],
      ["an action", { entry: "ask" }],
    ])("the call of %s follows that of the machine's step", async (__, asking) => {
      const answers: unknown[] = [];
      const set = { target: ".asking", reenter: true, actions: assign({ price: ({ event }) => event["price"] }) };
      const machine = createMachine(
        { context: { price: 0 }, initial: "idle", on: { set }, states: { idle: {}, asking } } as never,
        {
          actors: {
            fanOut: fromPromise(async ({ system }) => Math.min(...((await valuesOf(nodeOf(system), "*")) as number[]))),
          },
          actions: {
            keep: ({ event }) => void answers.push(event["output"]),
            ask: ({ system }) =>
              void nodeOf(system)
                .command("a", "price")
                .then((price) => answers.push(price)),
          },
        },
      );
      const document = ({ context }: { context: { price: number } }) => documentOf(context.price);
      const { root, settled } = await shop(where, { machine, machineOptions: { document } });
      for (const price of [1, 2, 2, 3]) await settled(machineAt(root, "shop").send({ type: "set", price }));
      expect(answers).toEqual([1, 2, 2, 3]);
    });
  });

  it.each(WAYS)("a document that cannot be made blocks no %s", async (_, ask) => {
    const { root, settled } = await shop(where);
    root.synchronize({ price: 1 });
    const first = ask(root);
    root.synchronize((id) => (id === "a" ? JSON.parse("{") : { price: 2 }));
    const second = ask(root);
    expect((await settled(first)).map(Number).toSorted((a, b) => a - b)[0]).toBe(1);
    expect((await second).map(Number).toSorted((a, b) => a - b)).toEqual([1, 2, 2]);
  });

  it("a burst of calls behind a document is not rejected", async () => {
    const { root, settled } = await shop(where);
    root.synchronize({ price: 7 });
    const prices = await settled(Promise.all(Array.from({ length: 2_000 }, () => root.command("a", "price"))));
    expect(new Set(prices)).toEqual(new Set([7]));
  });
});

it.each(SOURCES)("a call to a pool follows a %s document", async (_, documentOf) => {
  const { world, root, settled } = await shop("thread", { children: [pool("tills")] });
  for (const id of IDS) world.process(id, (here) => till({ path: `shop.tills.${id}`, ...here } as never) as Node);
  await world.run(3_000);
  for (const price of [1, 2, 3]) {
    root.synchronize(documentOf(price));
    expect(await settled(Promise.all(IDS.map(() => root.command("tills", "price"))))).toEqual([price, price, price]);
  }
});

it.each(SOURCES)(
  "a slow line skips versions of a %s document, and no call sees an older one",
  async (_, documentOf) => {
    const { world, root, settled } = await shop("network");
    const line = world.network.throttle(["a"], 40_000);
    const lags: Promise<number>[] = [];
    for (let price = 1; price <= 60; price++) {
      const small = documentOf(price);
      const large = { price, text: "x".repeat(20_000) };
      root.synchronize(typeof small === "function" ? () => large : large);
      lags.push(root.command<number>("a", "price").then((seen) => price - seen));
      await world.run(100);
    }
    root.synchronize(() => JSON.parse("{"));
    expect(Math.max(...(await settled(Promise.all(lags))))).toBeLessThanOrEqual(0);
    expect(line.receivedBytes).toBeLessThan(30 * 20_000);
  },
);
