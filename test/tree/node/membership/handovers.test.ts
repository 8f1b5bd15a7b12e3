/** A newer process of a path starts before the older one has ended: what is under way at the older one ends well. */
import { describe, expect, test } from "vitest";
import type { Commands, Node, NodeOptions } from "../../../../src/index.js";
import { downSubject } from "../../../../src/tree/protocol/subjects.js";
import { counter, forever, gate, record, World } from "../kit.js";

/** `shop` and one process of `shop.a`, whose handlers say which version they are of. */
async function deployed(world: World, commands: Commands, options: Partial<NodeOptions> = {}) {
  const shop = world.node({
    path: "shop",
    children: [{ id: "a" }, { id: "b" }],
    commandTimeoutMs: 200_000,
    ...options,
  });
  const older = world.node({ path: "shop.a", commands: { version: () => "v1", ...commands } });
  const sibling = world.node({ path: "shop.b", commands: { version: () => "b" } });
  await world.up(shop, older, sibling);
  return { shop, older, sibling };
}

function newer(world: World, commands: Commands = {}): Node {
  return world.node({ path: "shop.a", commands: { version: () => "v2", ...commands } });
}

async function takenOver(world: World, shop: Node, node: Node): Promise<void> {
  await node.start();
  await world.until(() => shop.child("a")?.epoch === node.epoch && shop.child("a")?.link === "alive");
}

describe("a newer process of a path", () => {
  test("gets new commands, while the older one finishes what it began, tells of it, and leaves in order", async () => {
    const world = new World();
    const done = gate<string>();
    const slow: Commands = {
      slow: (_input, { progress }) => {
        world.clock.setTimeout(() => progress("half"), 5_000);
        return done.opened;
      },
    };
    const { shop, older } = await deployed(world, slow);
    const progress: unknown[] = [];
    const outcome = shop.tryCommand("a", "slow", null, { onProgress: (value) => progress.push(value) });
    await world.run(100);
    await takenOver(world, shop, newer(world));
    expect(await world.settle(shop.command("a", "version"), 100)).toBe("v2");
    await world.run(15_000);
    expect([older.state, progress]).toEqual(["SYNCHRONIZED", ["half"]]);
    done.open("well");
    expect(await world.settle(outcome, 100)).toMatchObject({ status: "completed", value: "well", attempts: 1 });
    expect(await world.settle(older.ended, 1_000)).toBe("shutdown");
    expect(world.sent("shutdown.fenced")).toEqual([]);
    expect(shop.state).toBe("SYNCHRONIZED");
  });

  test("gets what the older one had not begun, idempotent or not", async () => {
    const world = new World();
    const { shop } = await deployed(world, {});
    await takenOver(world, shop, newer(world));
    const older = world.node({
      path: "shop.a",
      concurrency: 1,
      queueMax: 1,
      commands: { version: () => "v3", forever },
    });
    await takenOver(world, shop, older);
    void shop.tryCommand("a", "forever");
    const outcomes = Array.from({ length: 20 }, () => shop.tryCommand("a", "version"));
    await world.run(10);
    await takenOver(world, shop, newer(world, { version: () => "v4" }));
    const values = (await world.settle(Promise.all(outcomes))).map((each) => each.status === "completed" && each.value);
    expect(new Set(values)).toEqual(new Set(["v4"]));
  });

  test("no call of a steady load is lost, however it falls", async () => {
    const world = new World();
    const work = (): Promise<string> => new Promise((resolve) => world.clock.setTimeout(() => resolve("ok"), 700));
    const { shop } = await deployed(world, { work });
    const outcomes: Promise<{ readonly status: string }>[] = [];
    for (let n = 0; n < 400; n++) {
      outcomes.push(shop.tryCommand("a", "work"));
      if (n === 100 || n === 250) void newer(world, { work }).start();
      await world.run(7);
    }
    const statuses = (await world.settle(Promise.all(outcomes))).map(({ status }) => status);
    expect(new Set(statuses)).toEqual(new Set(["completed"]));
  });

  test("does not run again what the older one runs, and a cancel finds that", async () => {
    const world = new World();
    const runs = counter();
    const aborted: boolean[] = [];
    const work: Commands = {
      work: (_input, { signal }) => {
        runs.count();
        signal.addEventListener("abort", () => aborted.push(true));
        return forever();
      },
    };
    const { shop } = await deployed(world, work);
    const options = { idempotent: true, commandId: "one" };
    const controller = new AbortController();
    void shop.tryCommand("a", "work", null, { ...options, signal: controller.signal });
    await world.run(100);
    await takenOver(world, shop, newer(world, work));
    const again = shop.tryCommand("a", "work", null, { ...options, signal: controller.signal });
    await world.run(5_000);
    expect(runs.ran()).toBe(1);
    controller.abort();
    expect(await world.settle(again, 10)).toMatchObject({ status: "cancelled" });
    await world.run(1_000);
    expect(aborted).toEqual([true]);
  });

  test("alone runs what is broadcast", async () => {
    const world = new World();
    const runs = [counter(), counter()] as const;
    const { shop, older } = await deployed(world, { slow: forever, version: () => runs[0].count() });
    void shop.tryCommand("a", "slow");
    await world.run(100);
    await takenOver(world, shop, newer(world, { version: () => runs[1].count() }));
    for (let n = 0; n < 5; n++) {
      const outcomes = await world.settle(shop.fanOut("*", "version", null, { idempotent: n % 2 === 0 }).outcomes);
      expect(outcomes.map(({ status }) => status)).toEqual(["completed", "completed"]);
    }
    expect([older.state, runs[0].ran(), runs[1].ran()]).toEqual(["SYNCHRONIZED", 0, 5]);
  });
});

describe("the older process", () => {
  test("is answered what it asks upward", async () => {
    const world = new World();
    const quota = async (): Promise<string> => {
      await new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 3_000));
      return "plenty";
    };
    const asking: { node: Node | null } = { node: null };
    const ask = async (): Promise<unknown> => [
      await asking.node?.request("quota"),
      await asking.node?.request("quota"),
    ];
    const { shop, older } = await deployed(world, { ask }, { requests: { quota } });
    asking.node = older;
    const outcome = shop.tryCommand("a", "ask");
    await world.run(100);
    await takenOver(world, shop, newer(world));
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: ["plenty", "plenty"] });
  });

  test("has `handoverMs` and no longer", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever }, { handoverMs: 5_000 });
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    const atMs = world.nowMs;
    await takenOver(world, shop, newer(world));
    expect(await world.settle(outcome)).toMatchObject({ status: "unknown", error: { code: "EXECUTOR_LOST" } });
    await world.settle(older.ended);
    expect(world.nowMs - atMs).toBeGreaterThan(4_000);
    expect(world.nowMs - atMs).toBeLessThanOrEqual(5_500);
  });

  test("ends at once if that is 0", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever }, { handoverMs: 0 });
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    await takenOver(world, shop, newer(world));
    expect(await world.settle(older.ended, 100)).toBe("fenced");
    expect(await world.settle(outcome, 100)).toMatchObject({ status: "unknown" });
  });

  test("that was dead already is lost soon; what is idempotent runs at the newer one", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever });
    const outcomes = [true, false].map((idempotent) => shop.tryCommand("a", "slow", null, { idempotent }));
    await world.run(100);
    world.kill(older);
    await takenOver(world, shop, newer(world, { slow: () => "v2" }));
    const [repeated, lost] = await world.settle(Promise.all(outcomes), 5_000);
    expect(repeated).toMatchObject({ status: "completed", value: "v2" });
    expect(lost).toMatchObject({ status: "unknown", error: { code: "EXECUTOR_LOST" } });
  });

  test("that was cut off for long learns that it was superseded when it is back", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever });
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    world.processOf(older).stop();
    await takenOver(world, shop, newer(world));
    expect(await world.settle(outcome, 5_000)).toMatchObject({ status: "unknown" });
    world.processOf(older).continue();
    expect(await world.settle(older.ended, 5_000)).toBe("fenced");
  });

  test("goes on when the parent calls whoever holds the path, since a still older one woke", async () => {
    const world = new World();
    const done = gate<string>();
    const { shop, older } = await deployed(world, {});
    world.processOf(older).stop();
    const second = newer(world, { slow: () => done.opened });
    await takenOver(world, shop, second);
    await world.run(10_000);
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    await takenOver(world, shop, newer(world));
    world.processOf(older).continue();
    await world.run(3_000);
    done.open("well");
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: "well" });
    expect(await world.settle(second.ended)).toBe("shutdown");
  });

  test("with children of its own stops first: they go to the newer one", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }] });
    const older = world.node({ path: "shop.a", children: [{ id: "x" }] });
    const x = world.node({ path: "shop.a.x" });
    await world.up(shop, older, x);
    await world.up(world.node({ path: "shop.a", children: [{ id: "x" }] }));
    expect(await world.settle(older.ended, 1_000)).toBe("shutdown");
    expect(x.state).toBe("SYNCHRONIZED");
  });
});

describe("during a handover", () => {
  test("a third process takes over from the second; both older ones finish", async () => {
    const world = new World();
    const gates = [gate<string>(), gate<string>()];
    const { shop, older } = await deployed(world, { slow: () => gates[0]?.opened });
    const first = shop.tryCommand("a", "slow");
    await world.run(100);
    const second = newer(world, { slow: () => gates[1]?.opened });
    await takenOver(world, shop, second);
    const next = shop.tryCommand("a", "slow");
    await world.run(100);
    await takenOver(world, shop, newer(world, { version: () => "v3" }));
    await world.run(5_000);
    gates[1]?.open("of the second");
    gates[0]?.open("of the first");
    expect(await world.settle(Promise.all([first, next]))).toMatchObject([
      { value: "of the first" },
      { value: "of the second" },
    ]);
    expect(await world.settle(Promise.all([older.ended, second.ended]))).toEqual(["shutdown", "shutdown"]);
    expect(await world.settle(shop.command("a", "version"))).toBe("v3");
  });

  test("a joined child that leaves again does not take the older process with it", async () => {
    const world = new World();
    const done = gate<string>();
    const shop = world.node({ path: "shop" });
    await world.up(shop, world.node({ path: "shop.a", commands: { slow: () => done.opened } }));
    await world.until(() => shop.child("a")?.link === "alive");
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    const second = newer(world);
    await takenOver(world, shop, second);
    await world.settle(second.stop());
    expect(shop.child("a")).toBeUndefined();
    done.open("well");
    expect(await world.settle(outcome, 1_000)).toMatchObject({ status: "completed", value: "well" });
  });

  test("a parent that stops passes on what the older process still answers", async () => {
    const world = new World();
    const root = world.node({ path: "shop", children: [{ id: "m" }] });
    const m = world.node({ path: "shop.m", children: [{ id: "a" }] });
    const done = gate<string>();
    const older = world.node({ path: "shop.m.a", commands: { slow: () => done.opened } });
    await world.up(root, m, older);
    const outcome = root.tryCommand("m.a", "slow");
    await world.run(100);
    const next = world.node({ path: "shop.m.a" });
    await next.start();
    await world.until(() => m.child("a")?.epoch === next.epoch);
    const stopped = m.stop({ timeoutMs: 8_000 });
    world.clock.setTimeout(() => done.open("well"), 3_000);
    expect(await world.settle(outcome)).toMatchObject({ status: "completed", value: "well" });
    await world.settle(stopped);
    expect(await world.settle(older.ended)).toBe("shutdown");
  });

  test("that came when its parent was stopping already cost the older one what it had begun", async () => {
    const world = new World();
    const done = gate<string>();
    const { shop, older } = await deployed(world, { slow: () => done.opened });
    const outcome = shop.tryCommand("a", "slow");
    const next = newer(world);
    // It has its offer, but is not heard before the parent stops.
    const process = world.processOf(next);
    process.passes = ({ frame }) => frame?.session === "";
    await next.start();
    await world.until(() => next.epoch !== "");
    const stopped = shop.shutdownTree();
    process.passes = () => true;
    await world.run(2_000);
    expect([older.state, shop.child("a")?.epoch]).toEqual(["SYNCHRONIZED", older.epoch]);
    done.open("well");
    expect(await world.settle(outcome, 100)).toMatchObject({ status: "completed", value: "well" });
    await world.settle(stopped);
    expect(await world.settle(older.ended, 1_000)).toBe("shutdown");
  });

  test("the shutdown of the tree ends both", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever });
    void shop.tryCommand("a", "slow");
    await world.run(100);
    const next = newer(world);
    await takenOver(world, shop, next);
    await world.settle(shop.shutdownTree({ timeoutMs: 2_000 }), 2_100);
    expect(await world.settle(Promise.all([older.ended, next.ended]), 100)).toEqual(["shutdown", "shutdown"]);
  });

  test("a parent that dies leaves both to its successor, which keeps the newer one", async () => {
    const world = new World();
    const { shop, older } = await deployed(world, { slow: forever });
    void shop.tryCommand("a", "slow");
    await world.run(100);
    const next = newer(world);
    await takenOver(world, shop, next);
    world.kill(shop);
    const again = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }] });
    await world.up(again);
    await world.settle(older.ended);
    await world.run(5_000);
    expect([again.state, again.child("a")?.epoch]).toEqual(["SYNCHRONIZED", next.epoch]);
  });

  test("nothing is left once all have ended", async () => {
    const world = new World();
    const { shop, older, sibling } = await deployed(world, { slow: forever });
    const undelivered = record(shop, "command.undelivered");
    const outcome = shop.tryCommand("a", "slow");
    await world.run(100);
    const next = newer(world);
    await takenOver(world, shop, next);
    await world.settle(shop.stop({ timeoutMs: 500 }));
    expect(await world.settle(outcome, 1)).toMatchObject({ status: "unknown" });
    expect(undelivered).toHaveLength(1);
    await world.end(older, next, sibling);
    expect(world.clock.pending).toBe(0);
  });
});

// The parent let it finish in the session that it had just left: its answers were dropped, and it was lost for its silence.
test("the older process finishes its call although it was changing its session when the newer one came", async () => {
  const world = new World();
  const done = gate<string>();
  const { shop, older } = await deployed(world, { slow: () => done.opened });
  const outcome = shop.tryCommand("a", "slow");
  await world.run(100);
  // A probe that was meant for another process of the path has it announce itself. Its first word in the new session is lost.
  world.processOf(older).passes = ({ kinds }) => kinds.includes("ready.announce");
  for (const { payload } of world.sent("init.probe", { subject: "all.shop" }).slice(0, 1))
    world.broker.publish(downSubject(world.broker, "shop.a"), payload);
  await world.run(300);
  const successor = newer(world);
  await successor.start();
  await world.run(20);
  world.processOf(older).passes = () => true;
  await takenOver(world, shop, successor);
  await world.run(3_000);
  done.open("well");
  expect(await world.settle(outcome, 1_000)).toMatchObject({ status: "completed", value: "well" });
  expect(await world.settle(older.ended, 1_000)).toBe("shutdown");
});
