/** Promises are interrupted: by deploys, which must never count against them, or because one of them ends its process. */
import { pick } from "../../../workflows/simulation/dags.js";
import type { Problem } from "../journal.js";
import type { Scenario, Stage } from "../stage.js";

const IDS = ["a", "b", "c"];
const WORK_MS = 2_000;

/** Each promise waits for a call through its own node, which an orderly stop rejects. */
export const STOPS: Scenario = {
  name: "orderly stops",
  // If a stop counted as a crash, two of them would pause an actor.
  settings: (random) => ({
    isDeleting: false,
    kind: { interruptionsMax: 1, finishTimeoutMs: pick(random, [0, 0, 300, 2_500]) },
  }),
  play: async (stage) => {
    const { cluster, workload, effects, client } = stage;
    await stage.finishWork();
    effects.isUsingNode = true;
    for (const host of cluster.hosts.slice(stage.pick([1, 1, 2]))) cluster.retire(host);
    for (const id of IDS) void workload.send(client, id, "work", { ms: WORK_MS });
    for (let round = stage.pick([1, 2, 4]); round > 0; round--) {
      await stage.clock.advance(stage.pick([30, 200]));
      if (stage.random() < 0.5) await stage.deploy();
      else await restart(stage);
    }
    await stage.finishWork();
    const paused = pausedAmong(stage, IDS);
    if (paused !== null) stage.journal.violated("no-false-failure", paused[1]);
  },
};

/** The promise of one actor ends its process in each run, before those of the others can finish. */
export const CRASHES: Scenario = {
  name: "crashes",
  settings: (random) => ({ isDeleting: false, kind: { interruptionsMax: pick(random, [1, 1, 2]) } }),
  play: async (stage) => {
    const { workload, effects, history, client } = stage;
    await stage.finishWork();
    const culprit = stage.pick(IDS);
    const healthy = IDS.filter((id) => id !== culprit);
    for (const id of healthy) void workload.send(client, id, "work", { ms: stage.pick([300, 1_500]) });
    void workload.send(client, culprit, "work", { ms: stage.pick([0, 100]) });
    effects.fatal.add(workload.lastOp);
    await stage.eventually(() =>
      history.actors.get(culprit)?.row.status === "paused" ? null : ["crashes", `${culprit} goes on ending its hosts`],
    );
    await stage.finishWork();
    const paused = pausedAmong(stage, healthy);
    if (paused !== null) stage.journal.violated(...paused);
    effects.fatal.clear();
  },
};

/** Stops all hosts at once, so that none has another to hand its shards to. */
async function restart(stage: Stage): Promise<void> {
  const { cluster, effects, settings, journal } = stage;
  const [stopping, { moved }] = [cluster.hosts, effects];
  for (const { process, node } of stopping) process.clock.defer(() => void node?.stop());
  await stage.eventually(() => {
    const isBack = stage.cluster.hosts.every((host) => !stopping.includes(host) && host.node?.state === "SYNCHRONIZED");
    return isBack ? null : ["heals", "the hosts do not start again"];
  });
  if ((settings.kind.finishTimeoutMs ?? 0) > WORK_MS && effects.moved > moved) {
    journal.violated("invocations", "a promise was aborted within finishTimeoutMs");
  }
}

function pausedAmong({ history }: Stage, ids: readonly string[]): Problem {
  const paused = ids.find((id) => history.actors.get(id)?.wasPaused);
  return paused === undefined ? null : ["crashes", `${paused} was paused, although its promise is healthy`];
}
