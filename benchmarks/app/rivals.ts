/** Two replicas on PostgreSQL alone against two processes each of DBOS, pg-boss and Graphile Worker. */
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { guarded, reportFailure } from "./failures.js";
import { Fleet, type Stage } from "./fleet.js";
import { Peers, type PeerSettings } from "./peers.js";
import type { Replica } from "./replica.js";
import {
  CHAIN,
  DEFAULT_WORKER,
  PER_JOB_TASKS_MAX,
  perJob,
  type RunsJobs,
  type RunsWorkflows,
  totalRate,
  TUNED_WORKER,
  untilDrained,
} from "./throughput.js";

const RUNS_IN_FLIGHT_EACH = 50;
const STEPS_MS = 2_000;
const TASKS_EACH = 10_000;

export async function measureRivals(stage: Stage, measure: Measure): Promise<void> {
  await using fleet = new Fleet(stage, "PostgreSQL", { worker: TUNED_WORKER });
  const subjects = subjectsOf(stage, await fleet.startMany(stage.isSmoke ? 1 : 2));
  await using untuned = new Fleet(stage, "PostgreSQL");
  const untunedPair = await untuned.startMany(stage.isSmoke ? 1 : 2);
  subjects.push(guarded(DEFAULT_WORKER, () => measureBulkRate(stage, untunedPair)));
  await using peers = new Peers(stage);
  const addPeer = async (peer: PeerSettings["peer"]): Promise<void> => {
    try {
      const pair = await peers.startPair({ peer });
      subjects.push(...(peer === "DBOS" ? [guarded(peer, () => steps(stage, pair))] : bothWays(stage, peer, pair)));
    } catch (error) {
      reportFailure(peer, error);
    }
  };
  if (stage.peers) {
    await addPeer("DBOS");
    await addPeer("pg-boss");
    await addPeer("Graphile Worker");
  }
  await measure(subjects);
}

function subjectsOf(stage: Stage, pair: readonly Replica[]): Subject[] {
  const withIds = pair.map((replica) => ({ ...replica, enqueue: replica.enqueueWithIds }));
  return [
    guarded("startApp", () => steps(stage, pair)),
    guarded("startApp", () => measureBulkRate(stage, pair)),
    guarded("startApp", () => measureBulkRate(stage, withIds, "tasks in bulk with ids")),
  ];
}

/** The same processes serve both variants, because a second pair would share their queue. */
function bothWays(stage: Stage, peer: string, pair: readonly RunsJobs[]): Subject[] {
  const calledPerJob = pair.map((each) => ({
    ...each,
    enqueue: (count: number) => each.enqueue(count, { isPerJob: true }),
  }));
  const operations = stage.operations ?? PER_JOB_TASKS_MAX / pair.length;
  return [
    guarded(peer, () => measureBulkRate(stage, pair)),
    guarded(perJob(peer), () => measureBulkRate({ ...stage, operations }, calledPerJob)),
  ];
}

async function steps({ operations }: Stage, pair: readonly RunsWorkflows[]): Promise<readonly Reading[]> {
  const load = { inFlight: RUNS_IN_FLIGHT_EACH, durationMs: STEPS_MS, operations };
  const runs = await Promise.all(pair.map((each) => each.runWorkflows(load)));
  return [{ case: "workflow steps", unit: "steps/s", value: CHAIN.length * totalRate(runs) }];
}

async function measureBulkRate(
  { operations }: Stage,
  pair: readonly RunsJobs[],
  name = "tasks in bulk",
): Promise<readonly Reading[]> {
  const count = operations ?? TASKS_EACH;
  const startedMs = performance.now();
  await Promise.all(pair.map((each) => each.enqueue(count)));
  await untilDrained(pair);
  const value = (1_000 * pair.length * count) / (performance.now() - startedMs);
  return [{ case: name, unit: "tasks/s", value }];
}
