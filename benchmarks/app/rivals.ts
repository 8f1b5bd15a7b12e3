/** Two replicas on PostgreSQL alone against two processes each of DBOS, pg-boss and Graphile Worker. */
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { guarded, reportFailure } from "./failures.js";
import { Fleet, type Stage } from "./fleet.js";
import { Peers, type PeerSettings } from "./peers.js";
import { CHAIN, type RunsJobs, type RunsWorkflows, totalRate, TUNED_WORKER } from "./throughput.js";

const RUNS_IN_FLIGHT_EACH = 50;
const STEPS_MS = 2_000;
const TASKS_EACH = 10_000;

export async function measureRivals(stage: Stage, measure: Measure): Promise<void> {
  await using fleet = new Fleet(stage, "PostgreSQL", { worker: TUNED_WORKER });
  const ours = await fleet.startMany(stage.isSmoke ? 1 : 2);
  const subjects: Subject[] = [
    guarded("startApp", () => steps(stage, ours)),
    guarded("startApp", () => tasks(stage, ours)),
  ];
  await using peers = new Peers(stage);
  const addPeer = async (peer: PeerSettings["peer"], load: typeof steps | typeof tasks): Promise<void> => {
    try {
      const pair = await peers.startPair({ peer });
      subjects.push(guarded(peer, () => load(stage, pair)));
    } catch (error) {
      reportFailure(peer, error);
    }
  };
  if (stage.peers) {
    await addPeer("DBOS", steps);
    await addPeer("pg-boss", tasks);
    await addPeer("Graphile Worker", tasks);
  }
  await measure(subjects);
}

async function steps({ operations }: Stage, pair: readonly RunsWorkflows[]): Promise<readonly Reading[]> {
  const load = { inFlight: RUNS_IN_FLIGHT_EACH, durationMs: STEPS_MS, operations };
  const runs = await Promise.all(pair.map((each) => each.runWorkflows(load)));
  return [{ case: "workflow steps", unit: "steps/s", value: CHAIN.length * totalRate(runs) }];
}

async function tasks({ operations }: Stage, pair: readonly RunsJobs[]): Promise<readonly Reading[]> {
  const count = operations ?? TASKS_EACH;
  const startedMs = performance.now();
  await Promise.all(pair.map((each) => each.enqueue(count)));
  await pair[0]?.drained();
  const value = (1_000 * pair.length * count) / (performance.now() - startedMs);
  return [{ case: "tasks in bulk", unit: "tasks/s", value }];
}
