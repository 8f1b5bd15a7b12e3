/** Processes that take long to start, level after level: what is ready later than hoped is waited for, not begun anew. */
import { expect, test } from "vitest";
import { sleep } from "../../../src/base/async/sleep.js";
import { createNode, type Node, type OwnedChildSpec, type StartContext } from "../../../src/index.js";
import { World } from "../node/kit.js";
import { declared, family } from "./kit.js";

/** Of each process, on every level: two of them take longer than `initTimeoutMs`. */
const START_MS = 6_000;

test("a tree comes up although each level's processes take longer to start than the root's time leaves", async () => {
  const world = new World();
  let starts = 0;
  const slowly = (id: string, children: readonly OwnedChildSpec[]): OwnedChildSpec => ({
    id,
    start: async ({ path, clock, random }: StartContext): Promise<Node> => {
      starts++;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, START_MS));
      return createNode({ path, transport: world.process().transport, clock, random, children });
    },
  });
  const root = world.node({ path: "shop", children: [slowly("orders", [slowly("eu", [])])] });
  await root.start();
  await world.until(() => root.state === "SYNCHRONIZED", "the tree is up", 30_000);
  expect(starts).toBe(2);
  await world.end(root);
});

function slowChild(id: string, startMs: number, parts = {}) {
  const extend = (node: Node) => void node.onStart("load", ({ signal }) => sleep(node.clock, startMs, signal));
  return declared(id, { critical: true, node: { extend } as never, ...parts });
}

async function nested(node: object) {
  const world = new World();
  const { shop, of } = family(world, ["search"], { child: { startTimeoutMs: 600_000, node } });
  await shop.start();
  return { world, shop, search: of("search") };
}

test.for(["one_for_one", "rest_for_one"])(
  "each child of a nested %s supervisor has its start time",
  async (strategy) => {
    const children = [
      slowChild("a", 13_000),
      slowChild("b", 50_000, { startTimeoutMs: 60_000 }),
      slowChild("c", 13_000),
    ];
    const { world, shop, search } = await nested({
      children: children.map(({ spec }) => spec),
      supervision: { strategy },
    });
    await world.until(() => shop.state === "SYNCHRONIZED", "the tree is up", 80_000);
    expect([search.attempts, ...children.map(({ incarnations }) => incarnations.attempts)]).toEqual([1, 1, 1, 1]);
    await world.end(shop);
  },
);

test("a sibling that waits for a slow child does not cut its start short", async () => {
  const database = slowChild("database", 40_000, { startTimeoutMs: 60_000 });
  const worker = declared("worker");
  worker.incarnations.fault = Object.assign(new Error("no database"), { code: "DEPENDENCY_DOWN" });
  const { world, shop, search } = await nested({ children: [database.spec, worker.spec] });
  await world.until(() => shop.state === "SYNCHRONIZED", "the tree is up", 41_000);
  expect([search.attempts, search.latest.state]).toEqual([1, "DEGRADED"]);
  await world.end(shop);
});

test("an explicit initTimeoutMs cuts a start short", async () => {
  const { world, shop, search } = await nested({ children: [slowChild("a", 13_000).spec], initTimeoutMs: 10_000 });
  await world.until(() => search.attempts === 2, "the supervisor is restarted", 12_000);
  expect(await search.nodes[0]?.ended).toBe("failed");
  await world.end(shop);
});

test("children that never become ready fail their supervisor, although their attempts overlap", async () => {
  const children = [slowChild("a", 1e6).spec, slowChild("b", 1e6, { startTimeoutMs: 22_000 }).spec];
  const { world, shop, search } = await nested({ children });
  await world.until(() => search.attempts === 2, "the supervisor is restarted", 24_000);
  expect(await search.nodes[0]?.ended).toBe("failed");
  await world.end(shop);
});
