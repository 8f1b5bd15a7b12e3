/** The events to accounts, the workflow runs and the lock of each replica, and its beat. */
import { setTimeout as sleep } from "node:timers/promises";
import { sharedNowMs } from "../records.js";
import { account, ACTORS, order } from "./application.js";
import { type Caller, codeOf } from "./caller.js";
import { pick } from "./plan.js";
import type { Work } from "./records.js";

const PAUSES_MS = { event: 500, run: 3_000, lock: 2_000 };
/** The share of acknowledged calls that are made again, and must change nothing. */
const DUPLICATES = 0.1;
const HOLD_MAX_MS = 1_000;
const LOOK_MS = 100;
const BEAT_MS = 400;
const BURST_MS = 3_000;
/** Each event costs a receipt, so the burst must stay small. */
const BURST_PAUSE_MS = 15;

export function startLoad(caller: Caller): void {
  void caller.every(PAUSES_MS.event, () => sendOrPost(caller, pick(caller.random, ACTORS)));
  void caller.every(PAUSES_MS.run, () => startRun(caller));
  void caller.track(compete(caller));
}

/** Resolves when every account and the root have answered a new call. */
export async function probe(caller: Caller): Promise<void> {
  await Promise.all([...ACTORS.map((actor) => send(caller, actor)), hold(caller, 0)].map((call) => caller.track(call)));
}

/** Keeps messages between actors in flight for a few seconds, so that a backup meets some. */
export async function sendBurst(caller: Caller): Promise<void> {
  for (const untilMs = sharedNowMs() + BURST_MS; sharedNowMs() < untilMs; await sleep(BURST_PAUSE_MS))
    await send(caller, pick(caller.random, ACTORS));
}

/** Records, for as long as the process lives, that it runs and that its writes succeed. */
export async function beat({ app, plan, journal }: Caller, replica: string): Promise<never> {
  for (; ; await sleep(BEAT_MS)) {
    await app.store.put(`beat-${replica}`, 0).then(
      () => journal.write({ type: "beat" }),
      (error: unknown) => plan.hasOnlyDeploys === true && journal.write({ type: "rejected", code: codeOf(error) }),
    );
  }
}

async function send(caller: Caller, actor: string): Promise<void> {
  const accounts = caller.app.actors.of(account);
  await submit(caller, "event", (id) => accounts.send(actor, { type: "add", actor, id }, { idempotencyKey: id }));
}

async function sendOrPost(caller: Caller, actor: string): Promise<void> {
  const accounts = (await caller.sometimesConnected())?.actors.of(account);
  if (accounts === undefined) return await send(caller, actor);
  await submit(caller, "event", (id) => accounts.post(actor, { type: "add", actor, id }, { idempotencyKey: id }));
}

async function startRun(caller: Caller): Promise<void> {
  const { workflows } = caller.app;
  const starter = (await caller.sometimesConnected())?.workflows ?? workflows;
  const id = await submit(caller, "run", (each) => starter.start(order.name, { id: each }));
  caller.journal.write({ type: "result", id, value: (await caller.repeat(() => workflows.result(id))).output });
}

async function compete(caller: Caller): Promise<void> {
  for (; caller.isRunning; await sleep(caller.random() * PAUSES_MS.lock))
    await hold(caller, caller.random() * HOLD_MAX_MS);
}

async function hold(caller: Caller, forMs: number): Promise<void> {
  const { app, journal } = caller;
  const calledMs = sharedNowMs();
  const held = await caller.repeat(() => app.locks.acquire("till"));
  const { token } = held;
  journal.write({ type: "granted", token, calledMs });
  // The last look comes after the sleep, so a holder that was frozen always looks again.
  for (const untilMs = sharedNowMs() + forMs; ; await sleep(LOOK_MS)) {
    const sinceMs = sharedNowMs();
    if (!held.isHeld && caller.plan.hasOnlyDeploys === true) journal.write({ type: "lockLost" });
    if (!held.isHeld) break;
    journal.write({ type: "holding", token, sinceMs });
    if (sinceMs >= untilMs) break;
  }
  await held.release();
}

async function submit(caller: Caller, work: Work, call: (id: string) => Promise<unknown>): Promise<string> {
  const id = caller.nextId(work);
  caller.journal.write({ type: "submitted", work, id });
  await caller.repeat(() => call(id));
  caller.journal.write({ type: "acknowledged", work, id });
  if (caller.random() < DUPLICATES) await caller.repeat(() => call(id));
  return id;
}
