/** The host itself: machines of the user's own, and what is refused. */
import { expect, test } from "vitest";
import { elect, memoryLog } from "../../src/index.js";
import { hosting, locks, useMachine } from "../../src/services.js";
import { counter } from "../log/counter.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";
import { slowLog } from "../coordination/slow-log.js";

test.for(ENGINES)(
  "$name: any node uses a machine of the user's own: answers, refusals, notices; what it keeps ends with the node",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, machines: [counter] });
    const [first, second] = [useMachine(a, counter), useMachine(b, counter)];
    const told: string[] = [];
    second.onNotice((content) => told.push(content));
    expect((await world.settle(first.propose({ name: "n", add: 4 }))).value).toBe(4);
    expect((await world.settle(second.propose({ name: "n", add: 6 }))).value).toBe(10);
    await world.until(() => told.length > 0);
    expect(told).toEqual(["n is 10"]);
    expect(await world.failure(first.propose({ name: "n", add: -1 }))).toMatchObject({
      code: "REQUEST_REFUSED",
      reason: "NEGATIVE",
      details: { add: -1 },
    });
    await world.run(30_000);
    expect(first.signal?.aborted).toBe(false);
    first.close();
    second.close();
    await world.end(a, b);
    await world.end(shop);
  },
);

test("a tree without a host says so, and how to get one", async () => {
  const world = new World();
  const [shop, a] = [world.node({ path: "shop" }), world.node({ path: "shop.a" })];
  await world.up(shop, a);
  for (const node of [shop, a]) {
    expect(await world.failure(locks(node).acquire("x"))).toMatchObject({
      code: "NOT_HOSTED",
      message: expect.stringContaining("...hosting(memoryLog())"),
    });
  }
  await world.end(a);
  await world.end(shop);
});

test("a root that is outranked by one whom no log has elected ends, and the next term is above that one", async () => {
  const world = new World();
  const far = world.clock.wallNow() + 3_600_000;
  const former = world.node({ path: "shop", epochStore: { next: () => far } });
  const leaf = world.node({ path: "shop.a" });
  await world.up(former, leaf);
  world.kill(former);
  const terms: number[] = [];
  const stand = async (): Promise<void> => {
    for await (const term of elect("shop", { log: memoryLog({ clock: world.clock }), clock: world.clock })) {
      terms.push(term.number);
      const shop = world.node({ path: "shop", ...hosting(term) });
      await shop.start();
      await shop.ended;
    }
  };
  void stand();
  const held = await world.settle(locks(leaf).acquire("x"));
  expect(terms.map((term) => term > far)).toEqual([false, true]);
  await world.settle(held.release());
  await world.end(leaf);
});

test.for(ENGINES)("$name: a node below the root hosts for those who name it, and for nobody else", async (engine) => {
  const { world, shop, a } = await hostedTree();
  const orders = world.node({ path: "shop.orders", ...hosting(await engine.open(world)) });
  const eu = world.node({ path: "shop.orders.eu" });
  await world.settle(orders.start());
  await world.up(orders, eu);
  const there = { at: "shop.orders" };
  await world.settle(locks(eu).acquire(["x", "y"]));
  const held = await world.settle(locks(eu, there).acquire("x"));
  const next = locks(a, there).acquire("x");
  await world.run(15_000);
  expect(await world.settle(locks(orders).list())).toEqual(["x", "y"]);
  expect(await world.settle(locks(shop, there).list())).toEqual(["x"]);
  await world.settle(held.release());
  expect((await world.settle(next, 500)).token).toBeGreaterThan(held.token);
  expect(await world.failure(locks(eu, { at: "shop.a" }).list())).toMatchObject({ code: "NOT_HOSTED" });
  expect(await world.failure(locks(eu, { at: "other" }).list())).toMatchObject({ code: "OUTSIDE_TREE" });
  const nowhere = locks(eu, { at: "shop.nobody" }).acquire("x", { timeoutMs: 1_000 });
  expect(await world.failure(nowhere)).toMatchObject({ code: "WAIT_TIMED_OUT" });
});

test("a host has each machine once", () => {
  expect(() => hosting(memoryLog(), { machines: [{ ...counter, name: "locks" }] })).toThrowError(/unlike all others/);
});

test("onSurety reports when the log stops confirming the host in time, and when it does again", async () => {
  const world = new World();
  const changes: boolean[] = [];
  let commitMs = 1;
  const log = { ...slowLog(world, () => commitMs), silenceMs: 3_000 };
  const shop = world.node({ path: "shop", ...hosting(log, { onSurety: (isSure) => changes.push(isSure) }) });
  await world.settle(shop.start());
  await world.run(10_000);
  expect(changes).toEqual([]);
  commitMs = 5_000;
  await world.until(() => changes.length > 0);
  commitMs = 1;
  await world.run(10_000);
  expect(changes).toEqual([false, true]);
});
