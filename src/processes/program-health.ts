/**
 * Runs the `healthCheck` of an `executable`. It uses real time, also under `testApp`, because the program does.
 *
 * Checks never overlap. So a check that ignores its signal counts as one more failure for each interval that it takes.
 */
import { sleep } from "../base/async/sleep.js";
import { guardedController } from "../base/guarded-signal.js";
import { propertyOf, shortened, textOf } from "../base/mishaps.js";
import { callable, delay, known, positiveInteger, record } from "../base/option-checks.js";
import { redactedStart } from "../base/secrets.js";
import { realClock } from "../base/time/real-clock.js";
import type { ExecutableHealthCheck } from "./executable-ready.js";
import type { ChildExit } from "../tree/supervision/starter.js";

export type HealthCheck = Required<ExecutableHealthCheck>;

interface HealthFailure extends ChildExit {
  readonly code: "HEALTH_CHECK_FAILED";
}

/** A check's time is counted in steps of at most this length, so a blocked event loop uses up only one step. */
const STEP_MAX_MS = 50;
const STEPS_MIN = 10;
const ERROR_LENGTH_MAX = 500;

/** @throws InvalidOptionError */
export function resolveHealthCheck(option: ExecutableHealthCheck | undefined): HealthCheck | null {
  if (option === undefined) return null;
  known("healthCheck", record("healthCheck", option), ["check", "intervalMs", "failuresMax"]);
  const { check, intervalMs = 10_000, failuresMax = 3 } = option;
  return {
    check: callable("healthCheck.check", check),
    intervalMs: delay("healthCheck.intervalMs", intervalMs),
    failuresMax: positiveInteger("healthCheck.failuresMax", failuresMax),
  };
}

/** Resolves with the program's failure after `failuresMax` failed checks in a row, or with null once `stopped` aborts. */
export async function untilUnhealthy(
  health: HealthCheck,
  stopped: AbortSignal,
  onPass: () => void,
): Promise<HealthFailure | null> {
  let failures = 0;
  for await (const error of resultsOf(health, stopped)) {
    if (stopped.aborted) break;
    if (error === null) onPass();
    failures = error === null ? 0 : failures + 1;
    if (failures < health.failuresMax) continue;
    const times = failures === 1 ? "" : ` ${failures} times in a row`;
    return { kind: "failed", code: "HEALTH_CHECK_FAILED", reason: `healthCheck failed${times}: ${error}` };
  }
  return null;
}

/** Yields null for each success, and the error of each failure. */
async function* resultsOf({ check, intervalMs }: HealthCheck, stopped: AbortSignal): AsyncGenerator<string | null> {
  await sleep(realClock, intervalMs, stopped);
  while (!stopped.aborted) {
    const nextAtMs = realClock.now() + intervalMs;
    const timeout = guardedController("a healthCheck");
    try {
      const result = errorOf(check, timeout.signal);
      while (!(await endsWithin(result, intervalMs, stopped))) {
        timeout.abort();
        yield `no answer within ${intervalMs} ms`;
      }
      if (!timeout.signal.aborted) yield await result;
      await sleep(realClock, Math.max(1, nextAtMs - realClock.now()), stopped);
    } finally {
      // This frees what the check has left open, such as the unread body of a response. Directly after the check, it
      // would destroy a socket that is still closing.
      timeout.abort();
    }
  }
}

async function errorOf(check: HealthCheck["check"], signal: AbortSignal): Promise<string | null> {
  try {
    const result: unknown = await check({ signal });
    return result === false ? "it returned false" : null;
  } catch (error) {
    // `fetch` has its reason only in the cause.
    const cause = propertyOf(error, "cause");
    const text = cause instanceof Error ? `${messageOf(error)}: ${messageOf(cause)}` : messageOf(error);
    return shortened(redactedStart(text), ERROR_LENGTH_MAX);
  }
}

/** A failed connection to a host with several addresses has its messages only in its parts. */
function messageOf(error: unknown): string {
  return error instanceof AggregateError && error.message === "" ? error.errors.map(textOf).join(", ") : textOf(error);
}

async function endsWithin(result: Promise<unknown>, limitMs: number, stopped: AbortSignal): Promise<boolean> {
  const ended = new AbortController();
  void result.then(() => ended.abort());
  const stepMs = Math.min(STEP_MAX_MS, Math.ceil(limitMs / STEPS_MIN));
  for (let waitedMs = 0; waitedMs < limitMs && !stopped.aborted; waitedMs += stepMs) {
    await sleep(realClock, stepMs, ended.signal);
    if (ended.signal.aborted) return true;
  }
  return false;
}
