/**
 * Callers use a few actors while processes, the network and the storage fail. After the faults, a rolling deploy must
 * lose no call, and events must pass neither the root nor wait for a failing actor.
 */
import { CALM_MS, type Scenario, type Stage } from "../stage.js";

const ACTS = 24;
const PROBES = 12;
const PROBE_ROUNDS = 6;
const PROBE_MS = 100;

export const RANDOM_FAULTS: Scenario = {
  name: "random faults",
  settings: () => ({}),
  play: async (stage) => {
    if (stage.random() < 0.3) stage.workload.watch(stage.client, "a");
    stage.faults.begin();
    await stage.shake(ACTS, stage.pick([0.05, 0.1, 0.2]));
    await stage.heal();
    // These are costly and depend little on the faults, so only some seeds have them.
    if (stage.random() < 0.2) await deploy(stage);
    else if (stage.random() < 0.1) await probe(stage);
  },
};

/** Deploys the next version if there has been an upgrade, or by chance. */
async function deploy(stage: Stage): Promise<void> {
  const { cluster, workload } = stage;
  if (cluster.version === 2 || stage.random() < 0.3) cluster.version = 3;
  await stage.deploy(() => void stage.expectHarmless(workload.add(stage.client), "during a rolling deploy"));
  await stage.endPauses();
}

/** After a fault, a caller goes through the tree for some time before it tries the direct route again. */
async function probe(stage: Stage): Promise<void> {
  for (let round = 0; round < PROBE_ROUNDS; round++) {
    if ((await rootMessagesForProbes(stage)) < PROBES) return;
    await stage.clock.advance(1_000 * 2 ** round);
  }
  stage.journal.violated("heals", "the root sends messages for each event");
}

async function rootMessagesForProbes(stage: Stage): Promise<number> {
  const { workload, callers, cluster, clock, journal, client } = stage;
  for (const id of [...workload.ids, ...workload.ids]) await stage.settle(callers.get(client, id, CALM_MS));
  const before = cluster.rootMessages;
  for (let count = 0; count < PROBES; count++) {
    const sentAtMs = clock.now();
    void workload.send(client, "a", "fail");
    await stage.settle(stage.expectHarmless(workload.add(client, "b"), "at rest"));
    const tookMs = clock.now() - sentAtMs;
    if (tookMs > PROBE_MS) journal.violated("contained-failure", `an event took ${tookMs} ms beside a failing one`);
  }
  return cluster.rootMessages - before;
}
