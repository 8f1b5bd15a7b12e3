/**
 * What a node says of its state right after a call told that a child is lost. It was SYNCHRONIZED until the end of the turn:
 * who waited for a tree that works got the one that had just broken.
 */
import { describe, expect, test } from "vitest";
import type { Node } from "../../../src/index.js";
import { family, type FamilyOptions } from "../supervision/kit.js";
import { forever, record, World } from "./kit.js";

const commands = { hang: forever, ping: () => "pong" };

/** How a child ends with its call. */
const ends: Readonly<Record<string, (child: Node) => unknown>> = {
  fails: (child) => child.fail("a bad day"),
  stops: (child) => child.stop({ timeoutMs: 10 }),
  "shuts down": (child) => child.shutdownTree({ timeoutMs: 10 }),
};

async function afterLoss(world: World, { how = "fails", ...options }: FamilyOptions & { readonly how?: string } = {}) {
  const { shop, of } = family(world, ["a", "b"], { child: { commands }, ...options });
  await world.up(shop);
  const lost = shop.tryCommand("a", "hang");
  await world.run(50);
  ends[how]?.(of("a").latest);
  return { shop, lost };
}

describe("right after the loss of a child", () => {
  test.each([
    { how: "fails" },
    { how: "fails", each: { a: { critical: true } } },
    { how: "stops" },
    { how: "shuts down" },
    { how: "stops", child: { commands, host: {} } },
  ])("waits for a tree that works (%j)", async (options) => {
    const world = new World();
    const { shop, lost } = await afterLoss(world, options);
    const all = lost.then(async () => {
      await shop.until("SYNCHRONIZED");
      return [await shop.tryCommand("a", "ping"), ...(await shop.fanOut("*", "ping").outcomes)];
    });
    expect((await world.settle(all)).map(({ status }) => status)).toEqual(["completed", "completed", "completed"]);
  });

  test("state, status and a wait for DEGRADED know of it, and it is told once", async () => {
    const world = new World();
    const { shop, lost } = await afterLoss(world);
    const changes = record(shop, "state.changed");
    const seen = lost.then(async () => [shop.state, shop.status.reasons, await shop.until("DEGRADED")]);
    expect(await world.settle(seen)).toEqual(["DEGRADED", ["children"], undefined]);
    await world.until(() => shop.state === "SYNCHRONIZED");
    expect(changes.map(({ state }) => state)).toEqual(["DEGRADED", "SYNCHRONIZED"]);
  });

  test("also of one that somebody else started", async () => {
    const world = new World();
    const shop = world.node({ path: "shop", children: [{ id: "a" }, { id: "b" }] });
    const children = ["a", "b"].map((id) => world.node({ path: `shop.${id}`, commands }));
    await world.up(shop, ...children);
    const lost = shop.tryCommand("a", "hang");
    await world.run(50);
    void children[0]?.stop({ timeoutMs: 10 });
    const state = lost.then(() => shop.state);
    expect(await world.settle(state)).toBe("DEGRADED");
  });
});
