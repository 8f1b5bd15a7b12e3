/** Without a root, every call of locks, barriers and users' machines ends at its timeout or signal. */
import { expect, test } from "vitest";
import { barriers, hosting, locks, useMachine } from "../../src/services.js";
import { hostedTree } from "./kit.js";
import { countingMachine } from "./simulation/counter-users.js";

test.for(["timeoutMs", "signal"])("%s ends each wait", async (way) => {
  const { world, shop, a } = await hostedTree({ leaseMs: 60_000, machines: [countingMachine] });
  const barrier = await world.settle(barriers(a).open("loaded", { participants: ["shop.a", "shop.b"] }));
  const [one, other] = await world.settle(Promise.all([locks(a).acquire("one"), locks(a).acquire("other")]));
  const counting = useMachine(a, countingMachine);
  await world.end(shop);

  const abort = new AbortController();
  world.clock.setTimeout(() => abort.abort({ code: "WAIT_TIMED_OUT" }), 300);
  const wait = way === "signal" ? { signal: abort.signal } : { timeoutMs: 300 };
  const calls = [
    locks(a).tryAcquire("third", wait),
    one.downgrade(wait),
    other.release(wait),
    barrier.arrive(wait),
    barrier.add("c", wait),
    barrier.drop("c", wait),
    barrier.remove(wait),
    counting.propose({ id: "1", type: "count" }, wait),
    counting.ask({ id: "1", type: "look" }, wait),
  ];
  const codes = calls.map((call) =>
    call.then(
      () => "answered",
      (error: { code: string }) => error.code,
    ),
  );
  expect(await world.settle(Promise.all(codes), 400)).toEqual(calls.map(() => "WAIT_TIMED_OUT"));
});

test("a release whose wait timed out still reaches the next root", async () => {
  const { world, log, shop, a, b } = await hostedTree({ leaseMs: 60_000 });
  const held = await world.settle(locks(a).acquire("stock"));
  await world.end(shop);
  await world.failure(held.release({ timeoutMs: 300 }));
  await world.settle(world.node({ path: "shop", ...hosting(log) }).start());
  expect((await world.settle(locks(b).acquire("stock"), 15_000)).token).toBeGreaterThan(held.token);
});

test("the default limits accept a burst of per-order locks, and a crash frees them all", async () => {
  const { world, a, b } = await hostedTree();
  const names = Array.from({ length: 5_000 }, (_, place) => `order/${place}`);
  await world.settle(Promise.all(names.map((name) => locks(a).acquire(name))));
  const waiting = Array.from({ length: 500 }, () =>
    locks(b)
      .acquire("order/4999")
      .then((held) => held.release()),
  );
  world.kill(a);
  await world.settle(Promise.all(waiting));
  expect(await world.settle(locks(b).list())).toEqual([]);
});
