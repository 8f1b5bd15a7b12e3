/** How soon the other replicas take over all that a failed replica had. The failed replica is not replaced. */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../../test/chaos/records.js";
import { startPgBouncer } from "../../test/support/servers/pgbouncer.js";
import type { Reading } from "../harness/bench.js";
import {
  failedCalls,
  longest,
  seconds,
  sizesOf,
  startAround,
  untilEndlessTaskRuns,
  untilFound,
  type Victim,
} from "./disruptions.js";
import { Fleet, type Stage } from "./fleet.js";

interface Failure {
  readonly role: Victim;
  /** Whether the victim has a process namespace of its own, so that no replica can prove its exit. */
  readonly isInContainer?: true;
  readonly isBehindPooler?: true;
  readonly isFrozen?: true;
}

export const FAILURES = {
  "root killed beside a replica": { role: "root" },
  "root killed": { role: "root", isInContainer: true },
  "standby killed": { role: "standby", isInContainer: true },
  "root killed behind a pooler": { role: "root", isInContainer: true, isBehindPooler: true },
  "root frozen": { role: "root", isFrozen: true },
} as const satisfies Record<string, Failure>;

export async function measureRecovery(stage: Stage, failure: Failure): Promise<readonly Reading[]> {
  const { settings, calmMs } = sizesOf(stage);
  await using pooler = failure.isBehindPooler ? await startPgBouncer(stage.postgres) : null;
  const address = pooler && { storage: pooler.connectionString, listenUrl: stage.connectionString };
  await using fleet = new Fleet(stage, "PostgreSQL", { ...settings, ...address });
  const { victim, others } = await startAround(stage, fleet, failure.role, failure.isInContainer);
  await victim.requestLock();
  await untilFound("the lock", [victim], (replica) => replica.lockGrants());
  for (const replica of others) await replica.requestLock();
  for (const replica of [victim, ...others]) await replica.declareFeeds(1);
  await sleep(calmMs);

  const { pid } = await victim.status();
  const failedAtMs = sharedNowMs();
  if (failure.isFrozen) process.kill(pid, "SIGSTOP");
  else await victim[Symbol.asyncDispose]();
  const taskAtMs = await untilEndlessTaskRuns(others);
  const feed = await untilFound("the singleton", others, (replica) => replica.feedRuns());
  const lockAtMs = await untilFound("the lock", others, (replica) => replica.lockGrants());
  const results = await Promise.all(others.map((replica) => replica.stopCalls()));
  return [
    seconds("events resume", longest(results, "events", "longestWaitMs")),
    seconds("new tasks resume", longest(results, "tasks", "longestGapMs")),
    seconds("longest wait of a new task", longest(results, "tasks", "longestWaitMs")),
    seconds("interrupted task runs again", taskAtMs - failedAtMs),
    seconds("singleton runs again", feed.startedAtMs - failedAtMs),
    seconds("lock is granted again", lockAtMs - failedAtMs),
    failedCalls(
      "failed calls",
      results.flatMap((result) => Object.values(result)),
    ),
  ];
}
