/**
 * Roots of one path without children. Nobody told them of each other, so that both lived on, and both took themselves for the
 * only one.
 */
import { expect, test } from "vitest";
import { createNode, memoryTransport, type Node } from "../../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../../src/testing/index.js";
import { record, World, type WorldNodeOptions } from "../kit.js";

const STAYS = "SYNCHRONIZED";

/** Roots of one path, started one after the other. */
async function roots(world: World, gapsMs: readonly number[], options: Partial<WorldNodeOptions> = {}) {
  const nodes: Node[] = [];
  for (const gapMs of gapsMs) {
    await world.run(gapMs);
    const root = world.node({ path: "x", ...options });
    nodes.push(root);
    await root.start();
  }
  return nodes;
}

const livingOf = (nodes: readonly Node[]): readonly Node[] => nodes.filter(({ state }) => state === STAYS);

test("the older one ends, as whoever is fenced does, and the newer one goes on", async () => {
  const world = new World();
  const [older, newer] = (await roots(world, [0, 60_000])) as [Node, Node];
  const fenced = record(older, "node.fenced");
  expect(await world.settle(older.ended, 1_000)).toBe("fenced");
  expect(fenced).toMatchObject([{ error: { code: "NODE_FENCED", byEpoch: newer.epoch } }]);
  await world.run(60_000);
  expect(newer.state).toBe(STAYS);
});

test("in one thread, too", async () => {
  const transport = memoryTransport();
  const [older, newer] = [1, 2].map(() => createNode({ path: "x", transport })) as [Node, Node];
  older.on("node.fenced", () => {});
  await older.start();
  await newer.start();
  newer.on("node.fenced", () => {});
  await Promise.race([older.ended, newer.ended]);
  expect(livingOf([older, newer])).toHaveLength(1);
  await Promise.all([older.stop(), newer.stop()]);
});

test.each([0, 1, 3, 100, 4_000])("of four that start %i ms after each other exactly one stays", async (gapMs) => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = new World({ seed });
    const nodes = await roots(world, [0, gapMs, gapMs, gapMs]);
    await world.run(30_000);
    expect(livingOf(nodes), `seed ${seed}`).toHaveLength(1);
    await world.end(...nodes);
  }
});

test("a root whose clock is behind takes over all the same", async () => {
  const world = new World();
  const process = world.process();
  const clock = { ...process.clock, wallNow: () => process.clock.wallNow() - 3_600_000 };
  const [older] = (await roots(world, [60_000])) as [Node];
  await world.run(60_000);
  const newer = createNode({ path: "x", transport: process.transport, clock, random: world.random });
  await newer.start();
  expect(await world.settle(older.ended, 5_000)).toBe("fenced");
  expect(newer.state).toBe(STAYS);
});

test("two that could not hear each other settle it once they can", async () => {
  const world = new World();
  const [older, newer] = [1, 2].map(() => world.node({ path: "x" })) as [Node, Node];
  await older.start();
  world.processOf(older).passes = () => false;
  world.processOf(newer).passes = () => false;
  await world.run(20_000);
  await newer.start();
  await world.run(60_000);
  expect(livingOf([older, newer])).toHaveLength(2);
  world.processOf(newer).passes = () => true;
  expect(await world.settle(older.ended, 61_000)).toBe("fenced");
  expect(newer.state).toBe(STAYS);
});

test("a root with a child and one without: the child is not lost, whichever is newer", async () => {
  for (const isNewer of [true, false]) {
    const world = new World();
    const child = world.node({ path: "x.a" });
    const parent = (): Node => world.node({ path: "x", children: [{ id: "a" }] });
    const alone = (): Node => world.node({ path: "x" });
    const first = isNewer ? alone() : parent();
    await first.start();
    if (!isNewer) await child.start();
    await world.run(10_000);
    const second = isNewer ? parent() : alone();
    await second.start();
    if (isNewer) await child.start();
    await world.run(30_000);
    expect([first, second, child].map(({ state }) => state)).toEqual(["DISCONNECTED", STAYS, STAYS]);
    expect(second.child("a")?.link).toBe("alive");
  }
});

test("a root of another tree id, and one that is stopping, are left alone", async () => {
  const world = new World();
  const blue = world.node({ path: "x", treeId: "blue" });
  const green = world.node({ path: "x", treeId: "green" });
  await world.up(blue, green);
  await world.run(30_000);
  expect([blue.state, green.state]).toEqual([STAYS, STAYS]);
  expect(blue.status.dropped).toHaveProperty("foreign tree");
  const stopped = blue.stop();
  await world.node({ path: "x", treeId: "blue" }).start();
  await world.settle(stopped);
  expect(await world.settle(blue.ended)).toBe("stopped");
});

test("costs a root a frame a minute, and a leaf nothing", async () => {
  const world = new World();
  const root = world.node({ path: "x", children: [{ id: "a" }] });
  const leaf = world.node({ path: "x.a" });
  await world.up(root, leaf);
  await world.run(5_000);
  const sinceMs = world.nowMs;
  await world.run(300_000);
  const claims = world.wire.filter(({ subject, atMs }) => atMs > sinceMs && subject.includes(".ask."));
  expect(claims).toHaveLength(5);
  expect(new Set(claims.map(({ subject }) => subject))).toEqual(new Set(["ft.local.ask.x"]));
});

function build(here: Here): Node {
  const node = createNode({ path: "x", ...here });
  node.on("node.fenced", () => {});
  return node;
}

test("whatever happens to the network and the processes, one of them lives in the end", async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const world = new SimulatedWorld({ seed, network: { drop: 0.1, duplicate: 0.1, maxDelayMs: 200, reorder: true } });
    const names = ["a", "b", "c"].slice(0, 2 + (seed % 2));
    for (const name of names) {
      world.process(name, build);
      await world.run((seed * 137) % 3_000);
    }
    await world.shake({ forMs: 30_000 });
    // A restarted one may be its predecessor's only rival; the last probe can have been lost before.
    await world.run(130_000);
    const living = names.filter((name) => world.node(name).state === STAYS);
    expect(living, `seed ${seed}: ${world.log.join("; ")}`).toHaveLength(1);
  }
});
