/**
 * Bursts meet small limits and a slow storage. Several actors write to one, which may answer each message, fail on one,
 * send events to itself and wait for promises. Only callers may be rejected.
 */
import type { Scenario, Stage } from "../stage.js";
import { pick } from "../../../workflows/simulation/dags.js";
import { isRunning } from "../workload.js";

const BURSTS_MAX = 3;

export const OVERLOAD: Scenario = {
  name: "overload",
  settings: (random) => ({
    limits: { maxPending: pick(random, [8, 16, 64]), maxOutbox: pick(random, [2, 6, 64]) },
    kind: { maxSnapshotBytes: 32_768, ...(random() < 0.4 && { promisesMax: 1 }) },
  }),
  play: async (stage) => {
    const { storage, workload } = stage;
    await stage.finishWork();
    const hasFaults = stage.random() < 0.5;
    if (hasFaults) stage.faults.begin();
    storage.slownessMs = stage.pick([0, 10, 80]);
    const hub = stage.pick(["a", "b", "c"]);
    let bursts = 0;
    await stage.shake(8, hasFaults ? 0.15 : 0, () => {
      if (bursts < BURSTS_MAX && (bursts === 0 || stage.random() < 0.3)) burst(stage, hub, bursts++);
      else workload.act();
    });
  },
};

/** A paused actor collects more messages than its row holds, and is then deleted and often created again at once. */
export const DELETED_BACKLOG: Scenario = {
  name: "deleted backlog",
  settings: () => ({ isDeleting: true, kind: { maxSnapshotBytes: 32_768 } }),
  play: async (stage) => {
    const { workload, effects } = stage;
    await stage.finishWork();
    for (const sender of ["a", "b", "c"]) {
      void workload.send(stage.client, sender, "tell", { other: "a", count: 3, replies: 0, paddingBytes: 8_000 });
      if (sender === "a") effects.failures.set(`message ${workload.lastOp}.1`, 4);
    }
    await stage.finishWork();
    // The creation must overtake the read of the parked messages.
    stage.storage.slownessMs = stage.pick([10, 80]);
    await stage.endPauses();
  },
};

function burst(stage: Stage, hub: string, number: number): void {
  const { workload, effects, cluster } = stage;
  const caller = stage.pick([...cluster.clients, ...cluster.hosts]);
  if (!isRunning(caller)) return;
  for (const id of stage.pick([[], [hub], ["a", "b"]]))
    void workload.send(caller, id, "work", { ms: stage.pick([0, 10, 100]) });
  if (number > 0 || stage.random() < 0.5)
    void workload.send(caller, hub, stage.pick(["echo", "stream"]), { count: 10 });
  const details = { other: hub, count: 3, replies: stage.pick([0, 0, 1, 2]), paddingBytes: stage.pick([0, 8_000]) };
  for (const sender of ["a", "b", "c"]) {
    void workload.send(caller, sender, "tell", details);
    // The later messages wait for the retries of this one, or until the hub is resumed.
    if (stage.random() < 0.25) effects.failures.set(`message ${workload.lastOp}.1`, stage.pick([1, 2, 4, 4]));
  }
}
