/** A failed node does not wait out its backoff once what it lacked is back. */
import { describe, expect, it } from "vitest";
import type { Node } from "../../../src/index.js";
import { states, World } from "./kit.js";

const commands = { count: () => 1 };
const SEEDS = [1, 2, 3, 4, 5, 6];

/** How long it takes until a call is answered, in milliseconds. */
async function untilServedMs(world: World, caller: Node, path: string, idempotent = false): Promise<number> {
  const startMs = world.nowMs;
  const answers: unknown[] = [];
  const served = (answer: unknown): number => answers.push(answer);
  while (answers.length === 0 && world.nowMs - startMs < 60_000) {
    caller.call(path, "count", null, { timeoutMs: 20_000, idempotent }).then(served, () => {});
    await world.run(50);
  }
  return world.nowMs - startMs;
}

describe.each(SEEDS)("with seed %i", (seed) => {
  it.each([false, true])(
    "a parent serves within a second of its child's return (idempotent: %s)",
    async (idempotent) => {
      const world = new World({ seed });
      const shop = world.node({ path: "shop", children: [{ id: "a" }] });
      const child = world.node({ path: "shop.a", commands });
      await world.up(shop, child);
      world.kill(child);
      await world.run(180_000 + seed * 3_100);
      await world.node({ path: "shop.a", commands }).start();
      expect(await untilServedMs(world, shop, "shop.a", idempotent)).toBeLessThan(1_000);
    },
  );

  it("a grandparent serves within a second when one of two grandchildren returns", async () => {
    const world = new World({ seed });
    const shop = world.node({ path: "shop", children: [{ id: "mid" }] });
    const mid = world.node({ path: "shop.mid", children: [{ id: "a" }, { id: "b" }] });
    const leaves = ["a", "b"].map((id) => world.node({ path: `shop.mid.${id}`, commands }));
    await world.up(shop, mid, ...leaves);
    for (const leaf of leaves) world.kill(leaf);
    await world.run(180_000 + seed * 3_100);
    await world.node({ path: "shop.mid.a", commands }).start();
    expect(await untilServedMs(world, shop, "shop.mid.a")).toBeLessThan(1_000);
  });

  it("a child that failed without its parent serves within a second of the parent's return", async () => {
    const world = new World({ seed });
    const shop = world.node({ path: "shop" });
    const backoff = { baseMs: 30_000, maxMs: 30_000 };
    await world.up(shop, world.node({ path: "shop.a", commands, recoveryTimeoutMs: 5_000, backoff }));
    world.kill(shop);
    await world.run(20_000);
    const next = world.node({ path: "shop" });
    await next.start();
    expect(await untilServedMs(world, next, "shop.a")).toBeLessThan(1_000);
  });

  it("a failed parent serves within a second of its reconnection", async () => {
    const world = new World({ seed });
    const shop = world.node({ path: "shop", children: [{ id: "a" }], backoff: { baseMs: 90_000, maxMs: 90_000 } });
    await shop.start();
    await world.until(() => shop.state === "DISCONNECTED");
    world.processOf(shop).disconnect();
    await world.node({ path: "shop.a", commands }).start();
    await world.run(30_000);
    world.processOf(shop).reconnect();
    expect(await untilServedMs(world, shop, "shop.a")).toBeLessThan(1_000);
  });
});

it("a flapping child causes at most seven attempts a second", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }] });
  const child = world.node({ path: "shop.a", backoff: { baseMs: 1, maxMs: 1 } });
  await world.up(shop, child);
  const entered = states(shop);
  for (let ms = 0; ms < 5_000; ms += 10) {
    child.fail("flap");
    await world.run(10);
  }
  const attempts = entered.filter((state) => state === "CONNECTING").length;
  expect(attempts).toBeGreaterThan(0);
  expect(attempts).toBeLessThanOrEqual(35);
});

it("a node that failed by its own fault keeps its backoff", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", children: [{ id: "a" }], backoff: { baseMs: 9_000, maxMs: 9_000 } });
  await world.up(shop, world.node({ path: "shop.a" }));
  shop.fail("broken");
  await world.node({ path: "shop.b" }).start();
  await world.run(8_000);
  expect(shop.state).toBe("DISCONNECTED");
});
