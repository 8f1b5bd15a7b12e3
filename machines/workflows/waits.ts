/** Steps that wait without an executor: for a time (`sleep`), a signal (`signal`), or one of several (`firstOf`). */
import { shapeOf } from "../state/value-shape.js";
import { exceedsBytes } from "../state/value-size.js";
import { DURATION_MAX_MS, parseTime, TIME_RULE } from "./times.js";
import type { StepDefinition } from "./definition.js";
import { isReference, partOf } from "./references.js";
import { stepError, type StepError } from "./retry.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";
import { asJson, isDate } from "./typed-values.js";

/** The result of a `firstOf` step. `signal` is the name of the signal that came first, or `"timeout"`. */
export interface FirstSignal<Name extends string = string, Value = unknown> {
  readonly signal: Name;
  readonly value: Value;
}

/** What a `firstOf` step reports when no signal came in time. No signal of such a step may have this name. */
export const TIMEOUT = "timeout";

export const SLEEP_RULE = `a duration of 0 to ${DURATION_MAX_MS} milliseconds, or ${TIME_RULE}`;

/** An error is copied with each change of its step, so it leaves out a larger value. */
const DETAILS_BYTES_MAX = 2_000;

/** Returns when a sleep that starts at `nowMs` ends, or null if `sleep` breaks `SLEEP_RULE`. */
export function wakeTimeOf(sleep: unknown, nowMs: number): number | null {
  if (isDate(sleep)) return sleep.getTime();
  if (typeof sleep === "string") return parseTime(sleep);
  return typeof sleep === "number" && sleep >= 0 && sleep <= DURATION_MAX_MS ? nowMs + sleep : null;
}

/** Starts the wait of a step whose dependencies allow it to run. */
export function beginWait(run: Run, step: Step): void {
  const { sleep, timeoutMs } = step.definition;
  const startedMs = run.nowMs;
  if (sleep === undefined)
    return run.move(step, "step.awaited", {
      startedMs,
      dueMs: timeoutMs === undefined ? undefined : startedMs + timeoutMs,
    });
  const given = run.fill(step, sleep);
  const dueMs = wakeTimeOf(given, startedMs);
  if (dueMs === null) run.move(step, "step.failed", { startedMs, error: invalidSleep(step, given) });
  else if (dueMs <= startedMs) run.move(step, "step.completed", { startedMs });
  else run.move(step, "step.awaited", { startedMs, dueMs });
}

/** The details have the value under the names by which the step refers to it, so that the dashboard's `hide` finds it. */
function invalidSleep({ id, definition: { sleep } }: Step, given: unknown): StepError {
  const error = stepError("INVALID_SLEEP", `step ${id}: sleep must be ${SLEEP_RULE}, got ${shapeOf(given)}`);
  const value = asJson(given);
  if (exceedsBytes(value, DETAILS_BYTES_MAX)) return error;
  const names = isReference(sleep) ? sleep.$from.slice(1) : [];
  return { ...error, details: names.reduceRight((inner: unknown, name) => ({ [name]: inner }), value) };
}

/** Completes a waiting step that is not paused, if its signal has come or its sleep is over. */
export function reviewWait(run: Run, step: Step): void {
  const { signal, definition, record } = step;
  if (definition.sleep !== undefined && record.dueMs === undefined) return run.move(step, "step.completed");
  if (signal === undefined) return;
  const result = definition.firstOf === undefined ? signal.value : { signal: signal.name, value: signal.value };
  run.move(step, "step.completed", { result, by: signal.by, signal: undefined });
}

/** Handles the deadline of a waiting step. Returns false for a `signal` step, which fails at its deadline. */
export function expireWait(run: Run, step: Step): boolean {
  const { sleep, firstOf } = step.definition;
  if (firstOf !== undefined) run.move(step, "step.completed", { result: { signal: TIMEOUT, value: null } });
  // `reviewWait` completes it, at once or when it is resumed.
  else if (sleep !== undefined) run.amend(step, { dueMs: undefined });
  return (firstOf ?? sleep) !== undefined;
}

/** Returns the first `firstOf` step that `when` names and that did not end as required, or has not ended yet. */
export function unmetCondition(run: Run, { when }: StepDefinition): Step | undefined {
  for (const [id, wanted] of when === undefined ? [] : Object.entries(when)) {
    const wait = run.steps.byId.get(id);
    if (![wanted].flat().includes(partOf(wait?.result, "signal") as string)) return wait;
  }
  return undefined;
}
