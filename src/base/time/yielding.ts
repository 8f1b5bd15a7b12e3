/**
 * Keeps handlers that compute from adding up to one stall, in which no heartbeat is sent and no lease is renewed. Ask
 * `mustYield` right before a handler starts. If it says so, start the handler from `afterYield`, or after `yielded`.
 *
 * YL1. Handlers of one kind resume in their order. The kinds take turns, so a queue of tasks does not keep calls out.
 *      A turn is a span of time, so that cheap handlers do not starve beside slow ones.
 * YL2. Only the process's own clock yields. Under any other, the machine's speed must not change the order of events.
 * YL3. Time that a test's fake timers skip spends no budget. They replace `performance.now`, but not `process.uptime`.
 */
import { LinkedSet } from "../linked-map.js";
import { surface } from "../mishaps.js";
import type { Clock } from "./clock.js";
import { realClock } from "./real-clock.js";

type HandlerKind = "call" | "task" | "step" | "event" | "action" | "promise";

/** For how long handlers keep starting in one event-loop iteration. */
const BUDGET_MS = 50;
const TURN_MS = 10;

/** No set is empty. */
const waiting = new Map<HandlerKind, LinkedSet<() => void>>();
/** When the first handler of this iteration started; null if none has. */
let startedAtMs: number | null = null;
/** The same moment by `process.uptime`, in seconds. */
let startedAtUptime = 0;
let isResuming = false;

/** Whether a handler has to wait for a later event-loop iteration. Pass the clock's time if it is at hand. */
export function mustYield(clock: Clock, nowMs?: number): boolean {
  if (clock !== realClock) return false; // YL2
  return isSpent(nowMs ?? clock.now()) || (waiting.size > 0 && !isResuming);
}

/** As `mustYield`, for the next part of a handler that has started. It does not stand back for those that wait. */
export function mustPause(clock: Clock): boolean {
  return clock === realClock && isSpent(clock.now()); // YL2
}

/** Calls back when a handler may start. Call it only after `mustYield` has returned true. */
export function afterYield(kind: HandlerKind, resume: () => void): void {
  const queue = waiting.get(kind) ?? new LinkedSet();
  queue.add(resume);
  waiting.set(kind, queue);
}

/**
 * As `afterYield`. Start the handler without awaiting anything else, so that its time is counted. If its timeout already
 * runs, pass what is left: the wait takes at most half of that, so that it fails no handler that has not even started.
 */
export function yielded(kind: HandlerKind, timeoutMs = Infinity): Promise<void> {
  return new Promise((resolve) => {
    const timer = timeoutMs === Infinity ? null : realClock.setTimeout(resolve, Math.max(0, timeoutMs / 2));
    afterYield(kind, () => {
      if (timer !== null) realClock.clearTimeout(timer);
      resolve();
    });
  });
}

function isSpent(nowMs: number): boolean {
  if (startedAtMs !== null) return nowMs - startedAtMs >= BUDGET_MS && hasReallyRun(); // YL3
  startedAtMs = nowMs;
  startedAtUptime = process.uptime();
  realClock.defer(endIteration);
  return false;
}

function hasReallyRun(): boolean {
  return 1_000 * (process.uptime() - startedAtUptime) >= BUDGET_MS;
}

function endIteration(): void {
  startedAtMs = null;
  if (waiting.size > 0) void resumeWaiting();
}

async function resumeWaiting(): Promise<void> {
  // The frames of this iteration are sent first.
  await Promise.resolve();
  for (const [kind, queue] of waiting) {
    const untilMs = realClock.now() + TURN_MS;
    do {
      if (isSpent(realClock.now())) return;
      const resume = queue.first as () => void;
      queue.delete(resume);
      waiting.delete(kind);
      if (queue.size > 0) waiting.set(kind, queue); // YL1
      run(resume);
      // A handler that awaits `yielded` runs now.
      await Promise.resolve();
    } while (queue.size > 0 && realClock.now() < untilMs);
  }
}

function run(resume: () => void): void {
  isResuming = true;
  try {
    resume();
  } catch (error) {
    surface(error);
  } finally {
    isResuming = false;
  }
}
