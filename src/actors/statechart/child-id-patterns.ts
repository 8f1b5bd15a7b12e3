/**
 * Tells a misspelled id from that of a removed child, which is not stored. Ids such as `job-1` and `job-2` share a
 * pattern, and the process remembers the patterns that each machine has removed.
 */
import type { AnyActorLogic } from "xstate";

const PATTERNS_MAX = 1_000;

const removed = new WeakMap<AnyActorLogic, Set<string>>();

export function rememberRemoved(parent: AnyActorLogic, id: string): void {
  const patterns = removed.get(parent) ?? new Set();
  if (patterns.size < PATTERNS_MAX) removed.set(parent, patterns.add(patternOf(id)));
}

/** Whether the id resembles that of a removed or a present child. */
export function isPlausibleChild(parent: AnyActorLogic, id: string, presentIds: readonly string[]): boolean {
  const pattern = patternOf(id);
  return removed.get(parent)?.has(pattern) === true || presentIds.some((each) => patternOf(each) === pattern);
}

/** Replaces numbers and UUIDs. */
function patternOf(id: string): string {
  return id.replaceAll(/[\da-f-]{16,}|\d+/gi, "#");
}
