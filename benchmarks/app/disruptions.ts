/** What callers notice when a replica is replaced or stalled. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { sharedNowMs } from "../../test/chaos/records.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import { within } from "../../test/support/within.js";
import type { Reading } from "../harness/bench.js";
import { Fleet, type SetUp, type Stage } from "./fleet.js";
import { PATIENCE_MS, type Remote } from "./remote.js";
import type { ByCall, Replica } from "./replica.js";
import type { Pauses } from "./steady-calls.js";

export type Victim = "root" | "standby";

/** Calls a second of each replica. */
const DEPLOY_LOAD: ByCall<number> = { events: 25, tasks: 12.5, runs: 1.25 };
const FAULT_LOAD: ByCall<number> = { events: 50, tasks: 10, runs: 1 };
const SMOKE_LOAD: ByCall<number> = { events: 1, tasks: 1, runs: 0.1 };

const SIZES = {
  full: { replicas: 3, senders: 16, calmMs: 1_000, stallMs: 5_000, settings: {} },
  smoke: { replicas: 2, senders: 1, calmMs: 0, stallMs: 100, settings: { failoverMs: 3_000 } },
};
const POLL_MS = 200;
const SETTLED_MS = 1_500;

export const sizesOf = ({ isSmoke }: Stage) => SIZES[isSmoke ? "smoke" : "full"];

/** The oldest replica, which is the root, goes first. Each new replica serves before an old one stops. */
export async function measureDeploy(stage: Stage, setUp: SetUp): Promise<readonly Reading[]> {
  const { replicas, calmMs } = sizesOf(stage);
  await using fleet = new Fleet(stage, setUp);
  const start = async (): Promise<Remote<Replica>> => startCalls(stage, await fleet.start(), DEPLOY_LOAD);
  const old = [await fleet.start(), ...(await fleet.startMany(stage.isSmoke ? 0 : replicas - 1))];
  // The first calls of the old replicas are slow, but they come before the deploy. Only their failures count.
  await Promise.all(old.map((replica) => startCalls(stage, replica, DEPLOY_LOAD)));
  await sleep(2 * calmMs);
  const warmUps = await Promise.all(old.map((replica) => replica.stopCalls()));
  await Promise.all(old.map((replica) => replica.startCalls(stage.isSmoke ? SMOKE_LOAD : DEPLOY_LOAD)));
  const [fresh, results] = [[] as Replica[], [] as ByCall<Pauses>[]];
  for (const replica of old) {
    await sleep(calmMs);
    fresh.push(await start());
    results.push(await replica.stopCalls());
    await replica.stop();
    await replica[Symbol.asyncDispose]();
  }
  await sleep(calmMs);
  results.push(...(await Promise.all(fresh.map((replica) => replica.stopCalls()))));
  const all = results.flatMap((result) => Object.values(result));
  return [
    { case: "deploy, calls", unit: "calls", value: all.reduce((sum, { calls }) => sum + calls, 0) },
    failedCalls("deploy, failed calls", [...all, ...warmUps.flatMap((result) => Object.values(result))]),
    seconds("deploy, longest wait", Math.max(...all.map(({ longestWaitMs }) => longestWaitMs))),
    ...(["events", "tasks", "runs"] as const).map((call) =>
      seconds(`deploy, longest wait of ${call}`, longest(results, call, "longestWaitMs")),
    ),
  ];
}

/** A shard that is claimed again gets a new fencing token. The replicas are watched for twice the stall's length. */
export async function measureStall(stage: Stage, role: Victim): Promise<readonly Reading[]> {
  const { settings, stallMs } = sizesOf(stage);
  await using fleet = new Fleet(stage, "PostgreSQL", settings);
  const { victim, others } = await startAround(stage, fleet, role);
  const claims = async (): Promise<string[]> => {
    const statement = `select concat_ws('/', kind, shard, token) as claim from ${fleet.name}.actor_shards order by 1`;
    return (await queryOnce<{ claim: string }>(stage, statement)).map(({ claim }) => claim);
  };
  const before = new Set(await within(PATIENCE_MS, "the balancing of the shards", whenSettled(claims)));
  const { pid } = await victim.status();
  process.kill(pid, "SIGSTOP");
  await sleep(stallMs);
  process.kill(pid, "SIGCONT");
  await sleep(stallMs + sizesOf(stage).calmMs);
  const statuses = await Promise.all([victim, ...others].map((replica) => replica.status()));
  const [first, ...again] = statuses.flatMap(({ executions }) => executions);
  return [
    { case: "shards moved", unit: "shards", value: (await claims()).filter((claim) => !before.has(claim)).length },
    { case: "tasks interrupted", unit: "tasks", value: Number(first?.isAborted === true || again.length > 0) },
  ];
}

/** Returns the claims once they have stopped changing: shards also move because a replica has joined. */
async function whenSettled(read: () => Promise<string[]>): Promise<string[]> {
  for (;;) {
    const before = await read();
    await sleep(SETTLED_MS);
    if (isDeepStrictEqual(before, await read())) return before;
  }
}

/** Starts the replicas so that the victim has its role and runs an endless task, while the others make calls. */
export async function startAround(
  stage: Stage,
  fleet: Fleet,
  role: Victim,
  isInContainer = false,
): Promise<{ readonly victim: Remote<Replica>; readonly others: readonly Replica[] }> {
  const { replicas, calmMs } = sizesOf(stage);
  const root = role === "root" ? await fleet.fork({}, isInContainer) : null;
  const others = await fleet.startMany(replicas - 1);
  const victim = root ?? (await fleet.fork({}, isInContainer));
  // The task only prefers the victim, so it must come before the load fills its slots.
  await victim.startEndlessTask();
  await untilEndlessTaskRuns([victim]);
  await Promise.all(others.map((replica) => startCalls(stage, replica, FAULT_LOAD)));
  await sleep(2 * calmMs);
  assert.equal((await victim.status()).isRoot, role === "root", `the victim is not the ${role}`);
  return { victim, others };
}

async function startCalls<Each extends Replica>(stage: Stage, replica: Each, load: ByCall<number>): Promise<Each> {
  await replica.createActors(sizesOf(stage).senders);
  await replica.startCalls(stage.isSmoke ? SMOKE_LOAD : load);
  return replica;
}

/** Returns when its handler started. */
export async function untilEndlessTaskRuns(replicas: readonly Replica[]): Promise<number> {
  const found = await untilFound("the endless task", replicas, async (replica) => (await replica.status()).executions);
  return found.startedAtMs;
}

/** Polls the replicas until one of them reports a run. */
export async function untilFound<Run>(
  what: string,
  replicas: readonly Replica[],
  runsOf: (replica: Replica) => Promise<readonly Run[]>,
): Promise<Run> {
  for (const untilMs = sharedNowMs() + PATIENCE_MS; sharedNowMs() < untilMs; await sleep(POLL_MS)) {
    const [run] = (await Promise.all(replicas.map(runsOf))).flat();
    if (run !== undefined) return run;
  }
  throw new Error(`${what} did not start within ${PATIENCE_MS} ms`);
}

export function longest(
  results: readonly ByCall<Pauses>[],
  call: keyof ByCall<Pauses>,
  pause: "longestWaitMs" | "longestGapMs",
): number {
  return Math.max(...results.map((result) => result[call][pause]));
}

export function failedCalls(name: string, all: readonly Pauses[]): Reading {
  const errors = all.flatMap((each) => each.errors);
  for (const error of errors.slice(0, 3)) console.error(`app: a call failed: ${error}`);
  return { case: name, unit: "calls", value: errors.length };
}

export function seconds(name: string, ms: number): Reading {
  return { case: name, unit: "s", value: ms / 1_000 };
}
