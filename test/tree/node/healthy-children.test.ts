/** A node that FAILED: its healthy children go on with what they do; only new work is refused. */
import { describe, expect, test } from "vitest";
import type { Node, NodeOptions } from "../../../src/index.js";
import { declared, only } from "../supervision/kit.js";
import { decisionsOf } from "../supervision/kit.js";
import { record, states, World } from "./kit.js";

const CHILDREN = [{ id: "vital", critical: true }, { id: "a" }];

/** A handler that takes so long. */
function taking(world: World, ms: number): () => Promise<string> {
  return () => new Promise((resolve) => world.clock.setTimeout(() => resolve("done"), ms));
}

/** `shop`, which lacks its critical child, and the healthy `shop.a`. */
async function bereft(world: World, options: Partial<NodeOptions> = {}): Promise<{ shop: Node; a: Node }> {
  const shop = world.node({ path: "shop", children: CHILDREN, commandTimeoutMs: 200_000, ...options });
  const a = world.node({ path: "shop.a", commands: { build: taking(world, 40_000), hello: () => "hello" } });
  await shop.start();
  await a.start();
  await world.until(() => shop.child("a")?.link === "alive");
  return { shop, a };
}

describe("while a critical child is missing", () => {
  test("a call under way at a sibling completes, over several attempts of the parent", async () => {
    const world = new World();
    const { shop, a } = await bereft(world);
    const entered = [states(shop), states(a), record(shop, "child.changed")] as const;
    const outcome = await world.settle(shop.tryCommand("a", "build"));
    expect(outcome).toMatchObject({ status: "completed", value: "done", attempts: 1 });
    expect(entered[0].filter((state) => state === "FAILED").length).toBeGreaterThanOrEqual(2);
    expect(entered.slice(1)).toEqual([[], []]);
  });

  test("new work is refused after FAILED; what is idempotent waits for the next attempt", async () => {
    const world = new World();
    const { shop } = await bereft(world, { backoff: { baseMs: 5_000, maxMs: 5_000 } });
    await world.until(() => shop.state === "DISCONNECTED");
    const refused = { status: "notStarted", error: { code: "NOT_READY" } };
    expect(await world.settle(shop.tryCommand("a", "hello"), 1)).toMatchObject(refused);
    expect(await world.settle(shop.fanOut("*", "hello").outcomes, 1)).toMatchObject([
      refused,
      { target: "vital", status: "notStarted" },
    ]);
    const later = shop.command("a", "hello", null, { idempotent: true });
    expect(await world.settle(later)).toBe("hello");
    expect(shop.state).toBe("CONNECTING");
  });

  test("it is taken in whenever it comes, and the next attempt succeeds at once", async () => {
    const world = new World();
    const { shop } = await bereft(world, { backoff: { baseMs: 5_000, maxMs: 5_000 } });
    await world.until(() => shop.state === "DISCONNECTED");
    await world.node({ path: "shop.vital" }).start();
    await world.until(() => shop.child("vital")?.link === "alive");
    expect(shop.state).toBe("DISCONNECTED");
    await world.until(() => shop.state === "SYNCHRONIZED", "recovery", 5_100);
  });

  test("what it was passed on from above gets its outcome, although the parent in the middle cannot become ready", async () => {
    const world = new World();
    const root = world.node({ path: "shop", children: [{ id: "m" }] });
    const middle = world.node({
      path: "shop.m",
      children: CHILDREN,
      backoff: { baseMs: 15_000, maxMs: 15_000 },
    });
    const a = world.node({ path: "shop.m.a", commands: { build: taking(world, 20_000) } });
    const vital = world.node({ path: "shop.m.vital" });
    await world.up(root, middle, a, vital);
    const outcome = root.tryCommand("m.a", "build", null, { timeoutMs: 200_000 });
    await world.run(1_000);
    vital.fail("for good");
    world.kill(vital);
    const ended = record(a, "state.changed");
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: "done" });
    expect(root.child("m")?.link).toBe("opening");
    expect(ended).toEqual([]);
  });

  test("children that the node started go on, too", async () => {
    const world = new World();
    const worker = declared("worker", { commands: { build: taking(world, 40_000) } });
    const shop = world.node({ path: "shop", children: [{ id: "vital", critical: true, remote: true }, worker.spec] });
    await shop.start();
    await world.until(() => shop.child("worker")?.link === "alive");
    const outcome = shop.tryCommand("worker", "build", null, { timeoutMs: 200_000 });
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", attempts: 1 });
    expect(worker.incarnations.attempts).toBe(1);
  });
});

describe("a node that its parent starts again", () => {
  async function owned(world: World, takesMs: number) {
    const options = { children: CHILDREN, shutdownTimeoutMs: 8_000 };
    const m = declared("m", { commands: { build: taking(world, takesMs) }, node: options });
    const shop = world.node({ path: "shop", children: [m.spec] });
    await shop.start();
    await world.until(() => m.incarnations.attempts === 1);
    const vital = world.node({ path: "shop.m.vital" });
    await world.up(vital, world.node({ path: "shop.m.a" }), shop);
    const decisions = decisionsOf(shop);
    const outcome = shop.tryCommand("m", "build", null, { timeoutMs: 200_000 });
    await world.run(100);
    vital.fail("broken");
    await world.until(() => m.incarnations.latest.state === "FAILED");
    return { outcome, decisions, failedAtMs: world.nowMs };
  }

  test("ends what runs before it ends", async () => {
    const world = new World();
    const { outcome, decisions } = await owned(world, 4_000);
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: "done" });
    expect(decisions).toEqual([]);
    await world.until(() => only(decisions, "restarting").length > 0);
    expect(decisions[0]).toMatchObject({ id: "m", reason: "critical child failed: child vital is failed: broken" });
  });

  test("waits for it no longer than `shutdownTimeoutMs`", async () => {
    const world = new World();
    const { outcome, decisions, failedAtMs } = await owned(world, 100_000);
    await world.until(() => only(decisions, "restarting").length > 0);
    expect(world.nowMs - failedAtMs).toBeGreaterThanOrEqual(7_900);
    expect(world.nowMs - failedAtMs).toBeLessThanOrEqual(8_500);
    expect(await world.settle(outcome)).toMatchObject({ status: "unknown" });
  });
});
