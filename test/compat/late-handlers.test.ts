/** A handler that outlives its call, in a pool that has processes of release 0.4.0. */
import { expect, test } from "vitest";
import { createNode, pool, poolAt } from "../../src/index.js";
import { loadPackedRelease } from "../simulation/packed-release.js";
import { World } from "../tree/node/kit.js";

const current = { createNode, pool, poolAt };
const old = await loadPackedRelease<typeof current>("ca6f2a5a");

test.each([
  ["an older parent", old, current, false],
  ["an older member", current, old, false],
  ["an older caller on a direct route", old, current, true],
])("%s goes on quietly after calls that time out or are cancelled", async (_, above, below, direct) => {
  const world = new World();
  const { clock } = world;
  const problems: object[] = [];
  const note = (fields: object): void => void problems.push(fields);
  const logger = { debug() {}, info() {}, warn: note, error: note };
  const here = () => ({ clock, logger, transport: world.process().transport });
  const work = (ms: number): Promise<number> => new Promise((resolve) => void clock.setTimeout(() => resolve(ms), ms));
  const orders = above.pool("orders", direct ? { direct } : { callsPerMemberMax: 1 });
  const shop = above.createNode({ path: "shop", children: [orders], ...here() });
  const member = below.createNode({ path: "shop.orders.a", commands: { work }, ...here() });
  const caller = above.createNode({ path: "shop.caller", ...here() });
  await world.up(shop, member, caller);
  for (let warmUps = 0; warmUps < 6; warmUps++) await world.settle(caller.call("shop.orders", "work", 10));

  const controller = new AbortController();
  clock.setTimeout(() => controller.abort(), 100);
  const cancelled = caller.call("shop.orders", "work", 1_000, { signal: controller.signal });
  expect(await world.failure(cancelled)).toMatchObject({ name: "AbortError" });
  await world.run(2_000);
  const timedOut = caller.call("shop.orders", "work", 1_000, { timeoutMs: 100 });
  expect(await world.failure(timedOut)).toMatchObject({ status: "timedOut" });
  await world.run(2_000);

  expect(await world.settle(caller.call("shop.orders", "work", 10))).toBe(10);
  expect((await world.settle(above.poolAt(shop, "shop.orders").status())).members).toMatchObject([{ pending: 0 }]);
  expect(problems).toEqual([]);
});
