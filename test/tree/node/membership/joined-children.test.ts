/**
 * Children that joined under names of their own and do not come back, as workers that are deployed anew. Each that crashed was
 * missed for ever, held one of the parent's places, and could not be deleted.
 */
import { expect, test } from "vitest";
import type { Node } from "../../../../src/index.js";
import { states, World, type WorldNodeOptions } from "../kit.js";

const MISSED_MS = 300_000;

async function joined(ids: readonly string[], options: Partial<WorldNodeOptions> = {}) {
  const world = new World();
  const shop = world.node({ path: "shop", ...options });
  const children = ids.map((id) => world.node({ path: `shop.${id}` }));
  await world.up(shop, ...children);
  await world.until(() => shop.children().filter(({ link }) => link === "alive").length === ids.length);
  return { world, shop, children };
}

const idsOf = (shop: Node): readonly string[] => shop.children().map(({ id }) => id);

test.each([{ ids: ["a", "b"] }, { ids: ["a"] }])(
  "who died is missed for a time, then forgotten (of $ids)",
  async ({ ids }) => {
    const { world, shop, children } = await joined(ids);
    world.kill(children[0] as Node);
    await world.run(MISSED_MS - 10_000);
    expect(shop.state).not.toBe("SYNCHRONIZED");
    expect(idsOf(shop)).toContain("a");
    await world.run(30_000);
    expect(shop.state).toBe("SYNCHRONIZED");
    expect(idsOf(shop)).toEqual(ids.slice(1));
    const back = world.node({ path: "shop.a" });
    await world.up(back);
    expect(idsOf(shop)).toContain("a");
  },
);

test.each<Partial<WorldNodeOptions>>([{}, { recoveryTimeoutMs: 8_000 }, { thresholds: { failed: { count: 1 } } }])(
  "the only child, which had joined, died and failed its parent: it degrades that, and no more (%o)",
  async (options) => {
    const { world, shop, children } = await joined(["a"], options);
    const seen = states(shop);
    world.kill(children[0] as Node);
    await world.run(MISSED_MS - 10_000);
    expect([...new Set(seen)]).toEqual(["DEGRADED"]);
    await world.run(30_000);
    expect(shop.state).toBe("SYNCHRONIZED");
  },
);

test("a lost joined child kept its parent in CONNECTING until the next attempt failed, too", async () => {
  const { world, shop, children } = await joined(["a", "b"]);
  world.kill(children[0] as Node);
  await world.until(() => shop.child("a")?.link === "dead");
  const seen = states(shop);
  shop.fail("a bad day");
  await world.until(() => seen.includes("CONNECTING"));
  await world.run(0);
  expect([shop.state, shop.status.reasons]).toEqual(["DEGRADED", ["children"]]);
  await world.run(60_000);
  expect(seen).toEqual(["FAILED", "DISCONNECTED", "CONNECTING", "DEGRADED"]);
});

test("who failed and does not recover is forgotten, too", async () => {
  const { world, shop, children } = await joined(["a", "b"], { forgetJoinedAfterMs: 60_000 });
  children[0]?.fail("a bad day");
  await world.until(() => shop.child("a")?.link === "failed");
  world.kill(children[0] as Node);
  await world.until(() => shop.state === "SYNCHRONIZED", "the parent is whole again", 65_000);
  expect(idsOf(shop)).toEqual(["b"]);
});

test("who lives, or cannot come back since the server is away, is not forgotten", async () => {
  const { world, shop, children } = await joined(["a", "b"]);
  world.kill(children[0] as Node);
  await world.run(20_000);
  const processes = [shop, children[1] as Node].map((node) => world.processOf(node));
  for (const process of processes) process.disconnect();
  await world.run(3 * MISSED_MS);
  for (const process of processes) process.reconnect();
  await world.run(MISSED_MS - 10_000);
  expect(idsOf(shop)).toEqual(["a", "b"]);
  await world.run(30_000);
  expect(idsOf(shop)).toEqual(["b"]);
});

test("a full parent has room for newcomers as long as somebody is gone", async () => {
  const { world, shop, children } = await joined(["a", "b", "c"], { childrenMax: 3 });
  for (const child of children.slice(0, 2)) world.kill(child);
  await world.until(() => shop.child("b")?.link === "dead");
  const seen = states(shop);
  await world.up(world.node({ path: "shop.d" }));
  expect(idsOf(shop)).toHaveLength(3);
  await world.settle(shop.startChild({ id: "e", remote: true }));
  expect(idsOf(shop).toSorted()).toEqual(["c", "d", "e"]);
  const refused = world.node({ path: "shop.f" });
  await refused.start();
  await world.run(20_000);
  expect([refused.state, seen.includes("FAILED")]).toEqual(["DISCONNECTED", false]);
});

test("can be deleted once they are gone, and terminated before", async () => {
  const { world, shop, children } = await joined(["a", "b"]);
  expect(() => shop.deleteChild("a")).toThrow(expect.objectContaining({ code: "CHILD_RUNNING" }) as Error);
  world.kill(children[0] as Node);
  await world.until(() => shop.child("a")?.link === "dead");
  shop.deleteChild("a");
  expect([shop.state, idsOf(shop)]).toEqual(["SYNCHRONIZED", ["b"]]);
  expect(() => shop.deleteChild("a")).toThrow(expect.objectContaining({ code: "CHILD_NOT_FOUND" }) as Error);
  await world.settle(shop.terminateChild("b"));
  expect(await world.settle((children[1] as Node).ended)).toBe("shutdown");
  expect(idsOf(shop)).toEqual([]);
});
