/** How soon a singleton moves, and what its alias and its election cost. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../../test/chaos/records.js";
import type { Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { seconds, sizesOf, startAround, untilEndlessTaskRuns, untilFound, type Victim } from "./disruptions.js";
import type { FeedRun } from "./feeds.js";
import { Fleet, type SetUp, type Stage } from "./fleet.js";
import { measureIdle } from "./idle.js";
import type { Replica } from "./replica.js";
import { totalRate } from "./throughput.js";

const IDLE_SINGLETONS = 20;
const CALLS = { inFlight: 50, durationMs: 500 };
const WARM_UPS = 2;
const ROUNDS = 5;

/** One step of a deploy: a new replica has started, and the one with the singleton stops. */
export async function measureHandover(stage: Stage, role: Victim): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, "PostgreSQL");
  const [root, standby, fresh] = [await fleet.start(), await fleet.start(), await fleet.start()];
  const [leader, other] = role === "root" ? [root, standby] : [standby, root];
  for (const replica of [leader, other, fresh]) await replica.declareFeeds(1);
  await sleep(sizesOf(stage).calmMs);
  assert.equal((await leader.status()).isRoot, role === "root", `the leader is not the ${role}`);
  await leader.stop();
  const { endedAtMs } = await untilFeedRuns([leader]);
  const { startedAtMs } = await untilFeedRuns([other, fresh]);
  assert.ok(endedAtMs !== null && endedAtMs <= startedAtMs, "two singletons ran at once");
  return [seconds("deploy, end to next start", startedAtMs - endedAtMs)];
}

/** The killed replica runs both the singleton and a task. */
export async function measureTakeover(stage: Stage, role: Victim): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, "PostgreSQL", sizesOf(stage).settings);
  const { victim, others } = await startAround(stage, fleet, role);
  for (const replica of [victim, ...others]) await replica.declareFeeds(1);
  const killedAtMs = sharedNowMs();
  await victim[Symbol.asyncDispose]();
  const taskMs = (await untilEndlessTaskRuns(others)) - killedAtMs;
  const singletonMs = (await untilFeedRuns(others)).startedAtMs - killedAtMs;
  return [
    seconds("kill, runs again", singletonMs),
    seconds("kill, interrupted task runs again", taskMs),
    { case: "kill, against the task", unit: "×", value: singletonMs / taskMs },
  ];
}

/** The root, the leader and the caller are three replicas. The two addresses take turns. */
export async function measureAlias(stage: Stage, setUp: SetUp): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, setUp);
  await fleet.start();
  const [leader, caller] = await Promise.all([fleet.start(), fleet.start()]);
  await leader.declareFeeds(1);
  const { path } = await untilFeedRuns([leader]);
  const rateAt = async (address: string): Promise<number> =>
    totalRate([await caller.callFeed(address, { ...CALLS, operations: stage.operations })]);
  const rounds: { readonly byAlias: number; readonly byPath: number }[] = [];
  for (let round = 0; round < WARM_UPS + ROUNDS; round++)
    rounds.push({ byAlias: await rateAt(`${fleet.name}.feed0`), byPath: await rateAt(path) });
  const warm = rounds.slice(WARM_UPS);
  return [
    { case: "calls by alias", unit: "calls/s", value: median(warm.map(({ byAlias }) => byAlias)) },
    { case: "calls by full path", unit: "calls/s", value: median(warm.map(({ byPath }) => byPath)) },
    { case: "alias against full path", unit: "×", value: median(warm.map(({ byAlias, byPath }) => byAlias / byPath)) },
  ];
}

/** The two applications idle at the same time, except in a smoke run, where they share a server and its counters. */
export async function measureIdleSingletons(stage: Stage): Promise<readonly Reading[]> {
  const statementsWith = async (singletons: number): Promise<number> =>
    (await measureIdle(stage, singletons)).find((reading) => reading.case === "idle, statements")?.value ?? Number.NaN;
  const baseline = statementsWith(0);
  if (stage.isSmoke) await baseline;
  const [none, some] = await Promise.all([baseline, statementsWith(IDLE_SINGLETONS)]);
  return [
    { case: "idle, statements", unit: "1/s", value: some },
    { case: "idle, statements against none", unit: "×", value: some / none },
  ];
}

function untilFeedRuns(replicas: readonly Replica[]): Promise<FeedRun> {
  return untilFound("the singleton", replicas, (replica) => replica.feedRuns());
}
