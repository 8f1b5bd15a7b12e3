/** Assertions that also work outside Vitest, where a release's data is frozen. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS } from "../support/patience.js";

export const WAIT = { timeoutMs: PATIENCE_MS };

/** The timers in a stored sample are due at most this long after it was written. */
export const TIMER_MS = 3_600_000;

/** Like `deepEqual`, but plain objects may have more fields than expected. */
export function assertMatches(actual: unknown, expected: unknown): void {
  assert.deepEqual(narrowed(actual, expected), expected);
}

function narrowed(actual: unknown, expected: unknown): unknown {
  if (Array.isArray(actual) && Array.isArray(expected)) return actual.map((each, at) => narrowed(each, expected[at]));
  if (typeof actual !== "object" || actual === null || expected?.constructor !== Object) return actual;
  const fields = Object.entries(expected);
  return Object.fromEntries(fields.map(([name, value]) => [name, narrowed(Reflect.get(actual, name), value)]));
}

export async function until(holds: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    assert.ok(performance.now() < endMs, `timed out waiting for ${String(holds)}`);
    await sleep(20);
  }
}
