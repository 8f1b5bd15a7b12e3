/** `startChild` with `ifExists: "use"`, for children that run machines and children that a machine lists. */
import { expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import {
  createNode,
  DependencyDownError,
  machineAt,
  memoryTransport,
  type Node,
  type NodeFactory,
} from "../../src/index.js";
import { gate } from "../tree/node/kit.js";
import { puppet } from "./stage.js";

const USE = { ifExists: "use" } as const;

async function openShop(options = {}) {
  const inputs: unknown[] = [];
  const crash = (): never => {
    throw new Error("told to crash");
  };
  const cart = createMachine({
    context: ({ input }) => ({ items: 0, input }),
    entry: ({ context }) => void inputs.push(context.input),
    initial: "open",
    states: {
      open: {
        always: { guard: ({ context }) => context.input === "paid", target: "paid" },
        on: {
          add: { actions: assign({ items: ({ context }) => context.items + 1 }) },
          pay: "paid",
          crash: { actions: crash },
        },
      },
      paid: { type: "final" },
    },
  });
  const supervision = { template: { machine: cart }, backoff: { baseMs: 1 } };
  const shop = createNode({ path: "shop", transport: memoryTransport(), logger: "silent", supervision, ...options });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  const ada = machineAt(shop, "shop.ada");
  const add = async (args?: string) => {
    await shop.startChild({ id: "ada", args }, USE);
    return (await ada.send({ type: "add" })).context.items;
  };
  return { shop, ada, add, inputs, [Symbol.asyncDispose]: () => shop.stop() };
}

async function listingShop() {
  const children = ({ context }: { context: { list: unknown[] } }) => context.list;
  const all = await openShop({ machine: puppet({ list: [] }), machineOptions: { children } });
  const list = (...entries: object[]) => machineAt(all.shop, "shop").send({ type: "step", context: { list: entries } });
  return { ...all, list };
}

it.each(["pay", "crash"])("gives the requests right after the event %s one new machine", async (type) => {
  await using all = await openShop();
  for (const round of [1, 2, 3]) {
    expect(await Promise.all([all.add(), all.add()])).toEqual([1, 2]);
    expect(all.inputs).toHaveLength(round);
    await all.ada.send({ type }).catch(() => {});
  }
});

it("runs a machine that finishes in its first step once for all callers", async () => {
  await using all = await openShop();
  await Promise.all([1, 2, 3].map(() => all.shop.startChild({ id: "ada", args: "paid" }, USE)));
  expect(all.inputs).toEqual(["paid"]);
});

function brokenCart(error: Error = new Error("no price list")) {
  const prices = { isMissing: true };
  const entry = (): void => {
    if (prices.isMissing) throw error;
  };
  return { prices, machine: createMachine({ entry }) };
}

const NO_PRICES = { code: "CHILD_NOT_STARTED", reason: expect.stringContaining("no price list") };

it.each([
  ["has a cooldown", { cooldownMs: 5 }, {}],
  ["is temporary", {}, { restart: "temporary" }],
])("rejects with the cause while a child that %s crashes in its first step", async (_, ofParent, ofChild) => {
  const { prices, machine } = brokenCart();
  const supervision = { template: { machine, ...ofChild }, backoff: { baseMs: 1 }, ...ofParent };
  await using all = await openShop({ supervision });
  const use = () => all.shop.startChild({ id: "ada" }, USE).catch((error: unknown) => error);
  for (let round = 0; round < 8; round++)
    expect(await Promise.all([use(), use()])).toMatchObject([NO_PRICES, NO_PRICES]);
  prices.isMissing = false;
  expect(await use()).toMatchObject({ state: "running" });
  expect((await all.ada.get()).status).toBe("active");
});

it("rejects for a child that finds a dependency down in its first step", async () => {
  const { machine } = brokenCart(new DependencyDownError("no price list"));
  await using all = await openShop({ supervision: { template: { machine } } });
  await expect(all.shop.startChild({ id: "ada" }, USE)).rejects.toMatchObject(NO_PRICES);
});

it("rejects where a plain startChild of the same start resolves", async () => {
  await using all = await openShop({ supervision: { template: { machine: brokenCart().machine }, cooldownMs: 5 } });
  const outcomes = await Promise.allSettled([
    all.shop.startChild({ id: "ada" }),
    all.shop.startChild({ id: "ada" }, USE),
  ]);
  expect(outcomes).toMatchObject([{ status: "fulfilled" }, { reason: NO_PRICES }]);
});

it("does not use a child whose stop hooks run", async () => {
  await using all = await openShop();
  const { opened, open } = gate();
  const nodes: Node[] = [];
  const start: NodeFactory = ({ path, transport }) => {
    const node = createNode({ path, transport });
    node.onStop("save", () => opened);
    nodes.push(node);
    return node;
  };
  await all.shop.startChild({ id: "ada", start });
  void nodes[0]?.stop();
  const used = all.shop.startChild({ id: "ada", start }, USE);
  open();
  expect(await used).toMatchObject({ state: "running", generation: 2 });
});

it("waits for the child that the machine lists, and for its successor", async () => {
  await using all = await listingShop();
  for (const args of ["first", "second"]) {
    await all.list({ id: "ada", args });
    expect(await all.add("unlisted")).toBe(1);
  }
  expect(all.inputs).toEqual(["first", "second"]);
  expect(all.shop.state).toBe("SYNCHRONIZED");
});

it("starts its own child after the listed one has left the list", async () => {
  await using all = await listingShop();
  await all.list({ id: "ada", args: "listed" });
  await all.add();
  await all.list();
  expect(await all.add("own")).toBe(1);
  expect(all.inputs).toEqual(["listed", "own"]);
});
