/**
 * The database loses its latest writes while messages and their confirmations are on the way, and callers then repeat
 * their events. What was lost may be gone. Nothing may be doubled, half applied or written over what is stored.
 */
import { SKEW_MS } from "../cluster.js";
import type { Scenario, Stage } from "../stage.js";

export const GOING_BACK: Scenario = {
  name: "storage goes back",
  settings: (random) => ({ isDeleting: false, shards: 2 + Math.floor(3 * random()) }),
  play: async (stage) => {
    const { database, workload, faults, client, clock, cluster } = stage;
    await stage.finishWork();
    const created = database.writes.length;
    const isWatched = stage.random() < 0.5;
    if (isWatched) workload.watch(client, "a");
    const harmRate = stage.pick([0, 0, 0.1]);
    if (stage.random() < 0.6) faults.begin({ mayUpgrade: false });
    for (let round = stage.pick([1, 1, 2]); round > 0; round--) {
      await stage.shake(stage.pick([0, 5]), harmRate);
      const lostWrites = await stage.pick([atOneTransfer, atOneTransfer, amidMessages, amidMessages, afterAnswers])(
        stage,
      );
      await database.goBack(Math.max(created, database.writes.length - lostWrites));
      await clock.advance(stage.pick([0, 20, 300, 300]));
      workload.repeat(client, 5);
    }
    if (harmRate > 0) return;
    await stage.heal();
    if (isWatched) await expectWatch(stage);
    if (!cluster.logged.has("actors.storageRestarted"))
      stage.journal.violated("reported", "no host reports the restart");
  },
};

/** Waits for the commit of a message's sender or of its receiver. Returns how many writes are to be lost. */
async function atOneTransfer(stage: Stage): Promise<number> {
  const { workload, history, clock } = stage;
  const [sender, other] = stage.pick([
    ["a", "b"],
    ["b", "c"],
    ["c", "a"],
  ] as const);
  void workload.send(stage.client, sender, "tell", { other });
  const name = stage.pick([`tell ${workload.lastOp}`, `tell ${workload.lastOp}`, `message ${workload.lastOp}.1`]);
  await clock.runUntil(() => history.places.has(name), { withinMs: 500 });
  return 1;
}

/** Waits for any moment at which several messages are on the way. Returns how many writes are to be lost. */
async function amidMessages(stage: Stage): Promise<number> {
  const { workload, faults, clock } = stage;
  for (const id of ["a", "b", "c"]) void workload.send(stage.client, id, "tell", { replies: stage.pick([0, 2]) });
  await clock.advance(stage.random() * stage.pick([10, 30, 100]));
  // A host that is held up acts on what it knew before.
  if (stage.random() < 0.5) faults.harm(stage.pick(["stall", "hold"]));
  await clock.advance(stage.random() * stage.pick([0, 10]));
  return stage.pick([0, 1, 2, 4, 8]);
}

/** Waits until callers and watchers have seen some events. Returns how many writes are to be lost: those of the events. */
async function afterAnswers(stage: Stage): Promise<number> {
  const events = 4;
  for (let count = 0; count < events; count++) await stage.settle(stage.workload.send(stage.client, "a", "add"));
  return events;
}

/** The watch may have seen a lost revision with the same number as the next one. */
async function expectWatch(stage: Stage): Promise<void> {
  // The clocks of the hosts differ, and a watch tells such revisions apart by their time.
  await stage.clock.advance(2 * SKEW_MS);
  await stage.settle(stage.workload.send(stage.client, "a", "add"));
  // A watch ends when its actor finishes, even if that step is then lost.
  if ([...stage.history.lost].some((name) => name.startsWith("finish"))) return;
  await stage.eventually(() => stage.callers.watchBehind("a"));
}
