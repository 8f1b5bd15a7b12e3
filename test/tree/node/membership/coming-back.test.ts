/**
 * Whoever is heard again gets what waited for it within a second, whichever side was cut off, and whether it knew.
 *
 * The pauses between two repetitions used to grow up to 5 s and to go on when the peer was back, and of several broadcasts
 * that were missed one was sent again every 200 ms.
 */
import { describe, expect, test } from "vitest";
import { createNode, type Node } from "../../../../src/index.js";
import { SimulatedWorld } from "../../../../src/testing/index.js";

interface Family {
  readonly world: SimulatedWorld;
  readonly shop: Node;
  readonly orders: Node;
}

async function family(seed: number): Promise<Family> {
  const world = new SimulatedWorld({ seed });
  const commands = { echo: (value: unknown) => value };
  const children = [{ id: "orders" }, { id: "stock" }];
  const requests = { quota: () => 7 };
  const shop = world.process("shop", (here) => createNode({ path: "shop", ...here, children, requests }));
  const orders = world.process("orders", (here) => createNode({ path: "shop.orders", ...here, commands }));
  world.process("stock", (here) => createNode({ path: "shop.stock", ...here, commands }));
  await world.until(() => shop.state === "SYNCHRONIZED", { withinMs: 5_000 });
  // Beats are as rare as they get.
  await world.run(20_000);
  return { world, shop, orders };
}

/** Each cuts something off, and returns what mends it. */
const cuts: Readonly<Record<string, (world: SimulatedWorld) => () => void>> = {
  "the child is cut off": (world) => disconnect(world, "orders"),
  "the parent is cut off": (world) => disconnect(world, "shop"),
  "nothing gets through, and nobody knows": (world) => {
    const [shop = "", orders = "", stock = ""] = ["shop", "orders", "stock"].map((name) => world.host(name).name);
    world.network.partition([orders], [shop, stock]);
    return () => world.network.heal();
  },
};

function disconnect(world: SimulatedWorld, name: string): () => void {
  world.host(name).disconnect();
  return () => world.host(name).reconnect();
}

const patient = { idempotent: true, timeoutMs: 60_000 };

/** Each begins something that waits, and returns whether it was done. */
const waits: Readonly<Record<string, (family: Family) => () => boolean>> = {
  "a command": ({ shop }) => isSettled(shop.command("orders", "echo", 1, patient)),
  "many commands": ({ shop }) =>
    isSettled(Promise.all(Array.from({ length: 300 }, (_, n) => shop.command("orders", "echo", n, patient)))),
  "a command that needs a document": ({ shop }) =>
    isSettled(shop.command("orders", "echo", 1, { ...patient, minSyncVersion: shop.synchronize("prices") })),
  "commands to all": ({ world, shop }) => {
    const settled: (() => boolean)[] = [];
    repeat(world, () => settled.push(isSettled(shop.fanOut("*", "echo", 1, patient).outcomes)));
    return () => settled.length === TIMES && settled.every((isDone) => isDone());
  },
  documents: ({ world, shop, orders }) => {
    let version = 0;
    repeat(world, () => (version = shop.synchronize("prices")));
    return () => version === TIMES && orders.synced?.version === TIMES;
  },
  "a request": ({ orders }) => isSettled(orders.request("quota", null, patient)),
  "a report": ({ shop, orders }) => {
    let reported = false;
    shop.on("child.reported", () => (reported = true));
    orders.report({ celsius: 21 });
    return () => reported;
  },
};

const TIMES = 10;

/** More than once while the cut lasts. */
function repeat({ clock }: SimulatedWorld, act: () => unknown): void {
  for (let time = 0; time < TIMES; time++) clock.setTimeout(act, time * 100);
}

function isSettled(promise: Promise<unknown>): () => boolean {
  let settled = false;
  void promise.then(() => (settled = true));
  return () => settled;
}

describe.each(Object.entries(cuts))("%s", (_, cut) => {
  test.each(Object.entries(waits))("%s", async (_name, begin) => {
    for (const cutMs of [1_700, 4_000, 7_500]) {
      const all = await family(cutMs);
      const { world } = all;
      const mend = cut(world);
      const isDone = begin(all);
      await world.run(cutMs);
      expect(isDone()).toBe(false);
      mend();
      expect(await world.until(isDone, { withinMs: 1_000 }), `after ${cutMs} ms`).toBe(true);
    }
  });
});

test("a parent that was given up is found again as soon as it is heard", async () => {
  const { world, shop } = await family(1);
  const mend = cuts["nothing gets through, and nobody knows"]?.(world);
  const isDone = waits["a command"]?.({ world, shop, orders: world.node("orders") }) ?? (() => false);
  await world.run(40_000);
  expect(shop.child("orders")?.link).toBe("dead");
  mend?.();
  // The parent beats every two seconds at least; the child alone announced itself every five.
  expect(await world.until(isDone, { withinMs: 2_500 })).toBe(true);
});
