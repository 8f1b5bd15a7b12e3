/** In a run with `--hosts`, each replica records whether it serves, whether it is ready, and whether it keeps a lock. */
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "pg";
import { sharedNowMs } from "../../records.js";
import { echo, sensor } from "../application.js";
import { type Caller, codeOf } from "../caller.js";
import { HEALTH_MS } from "../records.js";

/** Enough that each replica is likely to host some. */
const SENSORS = Array.from({ length: 12 }, (_, place) => `s${place}`);
const ROUND_MS = 1_500;
const WAIT = { timeoutMs: 5_000 };
const LARGE_EVENT = { type: "measure", text: "x".repeat(40_000) } as const;
const LARGE_EVENTS_EACH = 6;

export function startServiceLoad(caller: Caller, replica: string): void {
  void caller.track(callInRounds(caller, replica));
  void caller.track(recordHealth(caller));
  void caller.track(keepLock(caller, replica));
}

/** Rounds overlap, so that a call which was lost does not hide the return of service. */
async function callInRounds(caller: Caller, replica: string): Promise<void> {
  for (; caller.isRunning; await sleep(ROUND_MS)) void caller.track(callEverything(caller, replica));
}

export async function untilServing(caller: Caller, replica: string): Promise<void> {
  while (!(await callEverything(caller, replica))) await sleep(ROUND_MS);
}

/** Resolves with whether every call has succeeded. */
async function callEverything({ app, journal }: Caller, replica: string): Promise<boolean> {
  const calledMs = sharedNowMs();
  const failures = new Set<string>();
  const succeeds = async (what: string, call: Promise<unknown>): Promise<boolean> => {
    try {
      await call;
      return true;
    } catch (error) {
      failures.add(`${what}: ${codeOf(error) || String(error)}`);
      return false;
    }
  };
  const sensors = app.actors.of(sensor);
  const result = app.tasks.create(echo, true, {}, WAIT).then(({ id }) => app.tasks.result(id, WAIT));
  const [hasWritten, answers] = await Promise.all([
    succeeds("the store", app.store.put(`round-${replica}`, 0, WAIT)),
    Promise.all(
      SENSORS.map((id) => succeeds("an actor", sensors.send(id, { type: "measure" }, { ...WAIT, create: {} }))),
    ),
    succeeds("a task", result),
  ]);
  if (!app.health.ready) failures.add(`not ready: ${app.health.why}`);
  journal.write({
    type: "called",
    calledMs,
    failures: [...failures],
    servesSome: hasWritten && answers.includes(true),
  });
  return failures.size === 0;
}

async function recordHealth(caller: Caller): Promise<void> {
  for (; caller.isRunning; await sleep(HEALTH_MS)) {
    const { ready, why } = caller.app.health;
    caller.journal.write({ type: "health", ready, why });
  }
}

export async function keepLock(caller: Caller, replica: string): Promise<void> {
  while (caller.isRunning) {
    const lock = await caller.repeat(() => caller.app.locks.acquire(`own-${replica}`));
    while (caller.isRunning && lock.isHeld) await sleep(HEALTH_MS);
    if (caller.isRunning) caller.journal.write({ type: "lockLost" });
    await lock.release();
  }
}

/** Makes a server send several hundred kB to each replica that hosts a sensor. */
export async function sendLargeEvents({ app, plan, storage }: Caller): Promise<void> {
  const sensors = app.actors.of(sensor);
  const receivers = Array.from({ length: LARGE_EVENTS_EACH }, () => SENSORS).flat();
  if (plan.storage !== "postgres") {
    // The replica that vanishes will not answer.
    void Promise.allSettled(receivers.map((id) => sensors.send(id, LARGE_EVENT, WAIT)));
    return;
  }
  const transaction = new Client({ connectionString: storage });
  await transaction.connect();
  try {
    await transaction.query("begin");
    for (const id of receivers) await sensors.post(id, LARGE_EVENT, { transaction });
    await transaction.query("commit");
  } finally {
    await transaction.end();
  }
}
