/** Locks from any node of a tree, in virtual time. */
import { expect, test } from "vitest";
import { locks } from "../../src/services.js";
import { ENGINES } from "./engines.js";
import { hostedTree, untilWaiting } from "./kit.js";

const NAME = "stock/A1";

test.for(ENGINES)(
  "$name: one holder at a time, in the order in which they came, with growing tokens",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const first = await world.settle(locks(a).acquire(NAME));
    const order: number[] = [];
    const waiting = [];
    for (const [place, node] of [b, shop, a].entries()) {
      const next = locks(node).acquire(NAME);
      void next.then(() => order.push(place));
      waiting.push(next);
      await untilWaiting(world, shop, NAME, place + 1);
    }
    const tokens = [first.token];
    await world.settle(first.release());
    for (const next of waiting) {
      const held = await world.settle(next);
      tokens.push(held.token);
      await world.settle(held.release());
    }
    expect(order).toEqual([0, 1, 2]);
    expect(tokens).toEqual([...new Set(tokens)].toSorted((one, other) => one - other));
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a wait ends with its time or its signal, says who was in the way, and leaves nothing behind",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const held = await world.settle(locks(a).acquire(NAME));
    const late = world.failure(locks(b).acquire(NAME, { timeoutMs: 2_000 }));
    await expect(late).resolves.toMatchObject({
      code: "WAIT_TIMED_OUT",
      message: expect.stringMatching(/stock\/A1 .* within 2000 ms: .* shop\.a \(#1\) held stock\/A1 since/),
    });
    const abort = new AbortController();
    const cancelled = world.failure(locks(b).acquire(NAME, { signal: abort.signal }));
    await untilWaiting(world, shop, NAME, 1);
    abort.abort("enough");
    expect(await cancelled).toBe("enough");
    await untilWaiting(world, shop, NAME, 0);
    expect(await world.settle(locks(b).tryAcquire(NAME))).toBeNull();
    await world.settle(held.release());
    expect(await world.settle(locks(b).list())).toEqual([]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: several at once, for readers or one writer; an owner gets again what it has, and hears of deadlocks",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const writer = await world.settle(locks(a).acquire("r"));
    const readers = [a, b].map((node) => locks(node).acquire("r", { mode: "read" }));
    await untilWaiting(world, shop, "r", 2);
    await world.settle(writer.downgrade());
    for (const reader of await world.settle(Promise.all(readers))) await world.settle(reader.release());
    expect(await world.settle(locks(b).tryAcquire("r"))).toBeNull();
    await world.settle(writer.release());
    const both = await world.settle(locks(a).acquire(["y", "x"], { owner: "job" }));
    expect([both.names, both.token === both.tokenOf("x")]).toEqual([["x", "y"], true]);
    const again = await world.settle(locks(a).acquire("x", { owner: "job" }));
    expect(again.token).toBe(both.token);
    await world.settle(both.release());
    expect(await world.settle(locks(b).tryAcquire("x"))).toBeNull();
    const z = await world.settle(locks(b).acquire("z", { owner: "other" }));
    const forX = locks(b).acquire("x", { owner: "other" });
    await untilWaiting(world, shop, "x", 1);
    const deadlock = await world.failure(locks(a).acquire("z", { owner: "job" }));
    expect(deadlock).toMatchObject({ code: "DEADLOCK", cycle: [{ lock: "z" }, { lock: "x" }] });
    await world.settle(again.release());
    for (const held of [await world.settle(forX), z]) await world.settle(held.release());
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: a node that ends gives back what it held, after its users have ended", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine });
  const held = await world.settle(locks(a).acquire(NAME));
  const told: string[] = [];
  held.signal.addEventListener("abort", () => {
    told.push("aborted");
    world.clock.setTimeout(() => void held.release(), 50);
    world.clock.setTimeout(() => told.push("released"), 50);
  });
  const next = locks(b).acquire(NAME);
  void next.then(() => told.push("next"));
  await untilWaiting(world, shop, NAME, 1);
  await world.settle(a.stop({ timeoutMs: 5_000 }));
  await world.settle((await world.settle(next)).release());
  expect(told).toEqual(["aborted", "released", "next"]);
  await world.end(b);
  await world.end(shop);
});
