/** Leases across several generations of a root. */
import { expect, test } from "vitest";
import { elect, type Log, memoryLog, type Term } from "../../src/index.js";
import { hosting, locks, stores } from "../../src/services.js";
import { World } from "../tree/node/kit.js";
import { ENGINES } from "../coordination/engines.js";
import { hostedTree } from "../coordination/kit.js";

async function nextRoot(world: World, log: Log | Term, leaseMs = 10_000) {
  const root = world.node({ path: "shop", ...hosting(log, { leaseMs }) });
  await world.settle(root.start());
  return root;
}

test("a root that stops leaves the lease of a cut-off predecessor alone", async () => {
  const world = new World();
  const log = memoryLog({ clock: world.clock });
  const { value: term } = await world.settle(elect("shop", { log, clock: world.clock }).next());
  const first = await nextRoot(world, term as Term, 120_000);
  const held = await world.settle(locks(first).acquire("billing"));
  world.processOf(first).stop();
  term?.resign();

  for (let generation = 2; generation <= 4; generation++) {
    const root = await nextRoot(world, log);
    expect(await world.settle(locks(root).tryAcquire("billing"))).toBeNull();
    await world.end(root);
  }
  expect(held.token).toBeGreaterThan(0);
});

test("a root that was used before its start tells its holders before it frees their locks", async () => {
  const world = new World();
  const log = memoryLog({ clock: world.clock });
  const first = world.node({ path: "shop", ...hosting(log) });
  const service = locks(first);
  await world.settle(first.start());
  const held = await world.settle(service.acquire("billing"));
  held.signal.addEventListener("abort", () => world.clock.setTimeout(() => void held.release(), 1_000));

  const second = world.node({ path: "shop", ...hosting(log) });
  const wasHeld = second
    .start()
    .then(() => locks(second).acquire("billing"))
    .then(() => held.isHeld);
  await world.settle(first.stop());
  expect(await world.settle(wasHeld)).toBe(false);
});

test.for(ENGINES)(
  "$name: roots that each live shorter than a lease free a dead process's lock, but not early",
  async (engine) => {
    const { world, log, shop, a, b } = await hostedTree({ engine, leaseMs: 10_000 });
    await world.settle(locks(a).acquire("dead"));
    const alive = await world.settle(locks(b).acquire("alive"));
    const killedMs = world.nowMs;
    world.kill(a);
    await world.end(shop);

    const freedAfterMs: number[] = [];
    for (let generation = 0; generation < 12; generation++) {
      const root = await nextRoot(world, log);
      await world.run(2_700);
      const held = await world.settle(locks(root).tryAcquire("dead"));
      if (held !== null) freedAfterMs.push(world.nowMs - killedMs);
      await world.settle(Promise.resolve(held?.release()));
      expect(await world.settle(locks(root).tryAcquire("alive"))).toBeNull();
      await world.end(root);
    }
    expect(freedAfterMs[0]).toBeGreaterThan(10_000);
    expect(alive.isHeld).toBe(true);
  },
);

test("the time between two roots does not count as silence", async () => {
  const { world, log, shop, a } = await hostedTree({ leaseMs: 10_000 });
  await world.settle(locks(a).acquire("dead"));
  world.kill(a);
  await world.run(7_000);
  await world.end(shop);
  await world.run(3_600_000);
  const root = await nextRoot(world, log);
  await world.run(2_000);
  expect(await world.settle(locks(root).tryAcquire("dead"))).toBeNull();
  await world.run(3_000);
  expect(await world.settle(locks(root).tryAcquire("dead"))).not.toBeNull();
});

// In a stored log, a root of release 0.1.0 has answered requests without resetting the logged silence.
test("silence that was logged before a term that kept no count is discarded", async () => {
  const { world, log, shop, a } = await hostedTree({ leaseMs: 10_000 });
  await world.settle(locks(a).acquire("dead"));
  world.kill(a);
  await world.run(8_000);
  await world.end(shop);
  const between = elect("shop", { log, clock: world.clock });
  await world.settle(between.next());
  await world.settle(between.close());

  const root = await nextRoot(world, log);
  await world.run(9_000);
  expect(await world.settle(locks(root).tryAcquire("dead"))).toBeNull();
  await world.run(3_000);
  expect(await world.settle(locks(root).tryAcquire("dead"))).not.toBeNull();
});

test.for([2_200, 2_500, 2_800, 3_100, 6_300, 6_800])(
  "writes that time out while the root is away for %i ms never overwrite a later write",
  async (outageMs) => {
    const { world, log, shop, a } = await hostedTree({ leaseMs: 30_000 });
    const store = stores(a);
    await world.settle(store.put("status", 0));
    await world.end(shop);
    world.clock.setTimeout(() => void world.node({ path: "shop", ...hosting(log) }).start(), outageMs);
    for (let step = 1; step <= 4; step++) {
      expect(await world.failure(store.put("status", step, { timeoutMs: 300 }))).toMatchObject({
        code: "WAIT_TIMED_OUT",
      });
    }
    await world.settle(store.put("status", 5));
    await world.run(5_000);
    const { versions } = await world.settle(store.history("status"));
    // The first was sent before it timed out. The others were still queued behind it, and were dropped.
    expect(versions.map(({ value }) => value)).toEqual([5, 1, 0]);
  },
);
