/** Healthy replicas keep their locks when a root can answer before their leases end. In virtual time. */
import { expect, it } from "vitest";
import { Fleet } from "./fleet.js";

/** Three replicas, of which the two that are not the root hold a lock each. */
async function holdLocks(seed: number) {
  const fleet = new Fleet(seed);
  const root = await fleet.start();
  const others = [await fleet.start(), await fleet.start()];
  await fleet.world.run(1_000);
  const locks = await fleet.within(1_000, Promise.all(others.map(({ app, host }) => app.locks.acquire(host.name))));
  return { fleet, root, locks };
}

it.each([1, 2, 3, 4, 5])("joins a new root that answers after the next announcement (seed %i)", async (seed) => {
  const { fleet, root, locks } = await holdLocks(seed);
  await fleet.world.run(1_000 + 1_000 * fleet.world.random());
  root.host.pause();
  fleet.world.network.setFaults({ minDelayMs: 200, maxDelayMs: 300 });
  await fleet.world.run(9_000);
  expect(locks.map(({ isHeld }) => isHeld)).toEqual([true, true]);
});

it("renews promptly when the root's storage is back", async () => {
  const { fleet, root, locks } = await holdLocks(1);
  const suspensions: boolean[] = [];
  for (const lock of locks) lock.onSuspended((isSuspended) => void suspensions.push(isSuspended));
  for (const { host } of fleet.processes) fleet.withoutLog.add(host);
  await fleet.world.run(7_500);
  expect(suspensions).toEqual([true, true]);
  fleet.withoutLog.clear();
  const answers: unknown[] = [];
  for (let reads = 0; reads < 40 && answers.length === 0; reads++) {
    void root.app.store.get("key").then((answer) => answers.push(answer));
    await fleet.world.run(50);
  }
  await fleet.world.run(150);
  expect(suspensions).toEqual([true, true, false, false]);
});
