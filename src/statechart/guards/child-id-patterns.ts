/**
 * Tells a misspelled id from that of a removed child, which is not kept. Ids such as `job-1` and `job-2` share a
 * pattern, and the process remembers the patterns that each machine has removed. Where it may have missed a removal,
 * as after a restart, an id counts as misspelled only if it is nearly a known one.
 */
import type { AnyActorLogic } from "xstate";
import { isNearly } from "../../base/misspellings.js";
import type { FinishedChild } from "./finished-children.js";

/** One actor of a machine. */
export interface PruningParent {
  readonly logic: AnyActorLogic;
  /** Whether it has ever removed a finished child. */
  readonly hasPruned: boolean;
}

const PATTERNS_MAX = 1_000;
/** More patterns than this come from data, in which similar ids are no mistake. */
const NAMES_MAX = 16;

const removed = new WeakMap<AnyActorLogic, Set<string>>();
/** The actors whose removed children are all among the patterns. */
const fullyKnown = new WeakSet<PruningParent>();

/** Call it before setting `hasPruned`. */
export function rememberRemoved(parent: PruningParent, children: readonly FinishedChild[]): void {
  const patterns = removed.get(parent.logic) ?? new Set();
  removed.set(parent.logic, patterns);
  if (!parent.hasPruned) fullyKnown.add(parent);
  for (const { ref } of children) {
    if (patterns.size < PATTERNS_MAX) patterns.add(patternOf(ref.id));
    else fullyKnown.delete(parent);
  }
}

/** Whether the id may be that of a removed child. */
export function isPlausibleChild(parent: PruningParent, id: string, presentIds: readonly string[]): boolean {
  const pattern = patternOf(id);
  const known = [...(removed.get(parent.logic) ?? []), ...presentIds.map(patternOf)];
  if (known.includes(pattern)) return true;
  if (fullyKnown.has(parent)) return false;
  return new Set(known).size > NAMES_MAX || !known.some((each) => isNearly(pattern, each));
}

/** Replaces numbers and UUIDs. */
function patternOf(id: string): string {
  return id.replaceAll(/[\da-f-]{16,}|\d+/gi, "#");
}
