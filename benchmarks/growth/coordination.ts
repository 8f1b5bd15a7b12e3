/** A lock with many waiters, and a store with many watches. */
import { startReplica } from "./systems.js";
import { closedLoops, fill, follow, type Load, type Workload } from "./workload.js";

export const COORDINATION: readonly Workload[] = [
  { label: "taking and releasing a lock, by waiters", size: 100, items: 2_500, start: contendedLock },
  { label: "a write to the store, by watches", size: 90, items: 10_000, start: watchedStore },
];

async function contendedLock(size: number): Promise<Load> {
  const app = await startReplica();
  return closedLoops(app, size, async () => {
    const lock = await app.locks.acquire("contended");
    await lock.release();
  });
}

/** Each write matches one watch. */
async function watchedStore(size: number): Promise<Load> {
  const app = await startReplica();
  await fill(size, async (index) => follow(app.store.watch(`${index}/`)));
  return closedLoops(app, 32, (index) => app.store.put(`${index % size}/key`, index));
}
