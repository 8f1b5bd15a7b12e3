/** Users who stop waiting, handles that are used after their time, and nodes that end. */
import { expect, test, vi } from "vitest";
import { codeOf } from "../../src/base/mishaps.js";
import { barriers, elections, type Leadership, locks, stores } from "../../src/services.js";
import { hostedTree, untilWaiting } from "./kit.js";

// They waited for ever.
test("without a host each question ends with its timeout or its signal, and is not sent any more", async () => {
  const { world, shop, a } = await hostedTree();
  world.processOf(shop).stop();
  const [store, abort] = [stores(a), new AbortController()];
  const questions = [{ timeoutMs: 300 }, { signal: abort.signal }].map((wait) => [
    store.get("k", wait),
    store.put("k", 1, wait),
    store.delete("other", wait),
    store.update("k", () => 1, wait),
    store.transaction({}, wait),
    store.list("", wait),
    store.history("k", wait),
    store.health(wait),
    locks(a).describe("x", wait),
    locks(a).list(wait),
    elections(a).describe("x", wait),
    barriers(a).open("x", { participants: 1 }, wait),
  ]);
  const candidacy = elections(a).elect("x", { signal: abort.signal }).next();
  const codes = questions.map(async (all) => [...new Set(await Promise.all(all.map((each) => each.catch(codeOf))))]);
  await world.run(100);
  abort.abort({ code: "MINE" });
  expect(await world.settle(Promise.all(codes), 300)).toEqual([["WAIT_TIMED_OUT"], ["MINE"]]);
  expect(await world.settle(candidacy, 1)).toMatchObject({ done: true });
  world.processOf(shop).continue();
  await world.run(5_000);
  expect(await world.settle(store.get("k"))).toBeNull();
});

// It took all of its time to end, and warned of a hook that its user had never given.
test("a node whose root has ended before it ends soon", async () => {
  const { world, shop, a } = await hostedTree();
  await world.settle(stores(a).put("k", 1));
  await world.settle(shop.stop());
  const read = stores(a).get("k").catch(codeOf);
  await world.settle(a.stop(), 1_500);
  expect(await read).toBe("NODE_ENDED");
});

// Both got NodeEndedError.
test("while a node ends, the holder of a lock and the hooks still write to the store", async () => {
  const { world, a, b } = await hostedTree();
  a.onStop("save", () => stores(a).update("k", (count: number) => count + 1));
  const held = await world.settle(locks(a).acquire("x"));
  const finish = () => stores(a).put("k", 1, { token: held.token });
  held.signal.addEventListener("abort", () => void finish().finally(() => held.release()));
  await world.settle(a.stop(), 500);
  expect(await world.settle(stores(b).get("k"))).toMatchObject({ value: 2 });
  expect(await world.failure(stores(a).put("k", 3))).toMatchObject({ code: "NODE_ENDED" });
});

// It withdrew the present candidacy at the host, which did not learn of that: two led.
test("to resign a former leadership leaves the present one alone", async () => {
  const { world, a, b } = await hostedTree();
  const election = elections(a).elect("x");
  const former = (await world.settle(election.next())).value as Leadership;
  const present = (await world.settle(election.next())).value as Leadership;
  void elections(b).elect("x").next();
  await world.settle(former.resign());
  expect((await world.settle(elections(b).describe("x"))).leader?.token).toBe(present.token);
});

// Its signal was that of the lease: it reported a loss seconds after the release, and kept all listeners until then.
test("a lock that was given back tells of nothing any more", async () => {
  const { world, shop, a } = await hostedTree();
  const [released, kept] = await world.settle(Promise.all([locks(a).acquire("x"), locks(a).acquire("y")]));
  const told: string[] = [];
  for (const held of [released, kept]) {
    held.signal.addEventListener("abort", () => told.push(`${held.names.join()} lost`));
    held.onSuspended(() => told.push(`${held.names.join()} suspended`));
  }
  await world.settle(released.release());
  world.kill(shop);
  await world.run(11_000);
  expect(told).toEqual(["y suspended", "y lost"]);
});

// Readers came in while the outer use was writing.
test("a re-entrant lock that was given back cannot downgrade the use that is left", async () => {
  const { world, a } = await hostedTree();
  await world.settle(locks(a).acquire("x", { owner: "job" }));
  const inner = await world.settle(locks(a).acquire("x", { owner: "job" }));
  await world.settle(inner.release());
  expect(await world.failure(inner.downgrade())).toMatchObject({ reason: "UNKNOWN_TOKEN" });
});

// ALREADY_WAITING: the second request passed the cancellation of the first.
test("an owner that gave up before the host had answered can ask again at once", async () => {
  const { world, shop, a, b } = await hostedTree();
  const [held] = await world.settle(Promise.all([locks(b).acquire("x"), locks(a).acquire("other")]));
  world.processOf(shop).stop();
  await world.failure(locks(a).acquire("x", { owner: "job", timeoutMs: 50 }));
  const again = locks(a).acquire("x", { owner: "job" }).catch(String);
  await world.run(50);
  world.processOf(shop).continue();
  await world.settle(held.release());
  expect(await world.settle(again)).toMatchObject({ names: ["x"] });
});

// Its error had an empty cycle.
test("who waited already when it is chosen to end a deadlock learns the cycle", async () => {
  const { world, a, b } = await hostedTree({ locks: { victim: "youngest" } });
  await world.settle(locks(a).acquire("x", { owner: "old" }));
  await world.run(10);
  await world.settle(locks(b).acquire("y", { owner: "young" }));
  const victim = locks(b).acquire("x", { owner: "young" });
  await untilWaiting(world, a, "x", 1);
  void locks(a).acquire("y", { owner: "old" });
  expect(await world.failure(victim)).toMatchObject({ cycle: [{ lock: "y" }, { lock: "x" }] });
});

// Its lease ran out for being idle, which broke the barrier.
test("who has closed a barrier and opens it for the next round has not crashed meanwhile", async () => {
  const { world, a, b } = await hostedTree();
  const round = async (node: typeof a) => {
    using barrier = await barriers(node).open("round", { participants: 2 });
    return await barrier.arrive().catch(String);
  };
  await world.settle(Promise.all([round(a), round(b)]));
  const early = round(a);
  await world.run(20_000);
  expect(await world.settle(Promise.race([early, round(b)]))).toMatchObject({ arrived: 2 });
});

test("nobody arrives with a signal that has aborted before", async () => {
  const { world, a } = await hostedTree();
  const barrier = await world.settle(barriers(a).open("x", { participants: 2 }));
  await world.failure(barrier.arrive({ signal: AbortSignal.abort() }));
  expect(await world.settle(barrier.describe())).toMatchObject({ arrived: 0 });
});

// Each round had one winner: 40 took 820 attempts.
test("updates of one key in one node take turns once they have collided, and one that fails holds up nobody", async () => {
  const { world, a } = await hostedTree();
  const add = vi.fn<(count?: number) => number>((count = 0): number =>
    add.mock.calls.length === 50 ? Number.NaN : count + 1,
  );
  await world.settle(Promise.allSettled(Array.from({ length: 40 }, () => stores(a).update("k", add))));
  expect(await world.settle(stores(a).get("k"))).toMatchObject({ value: 39 });
  expect(add.mock.calls.length).toBeLessThan(80);
});

// Each was kept for ever, and was told of every release.
test("a barrier that is not closed is forgotten when nobody waits at it", async () => {
  const { world, a } = await hostedTree();
  const open = () => world.settle(barriers(a).open("x", { participants: 1 }));
  const former = await open();
  await world.settle(former.arrive());
  const notified = vi.spyOn(former as unknown as { notified(): void }, "notified");
  await world.settle((await open()).arrive());
  expect(notified).not.toHaveBeenCalled();
});
