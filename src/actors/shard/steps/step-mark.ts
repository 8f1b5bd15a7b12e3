/** Orders what has happened under one actor id, also across its deletion and reuse. */

export interface StepKey {
  readonly createdAtMs: number;
  readonly revision: number;
}

/** The step that emitted an event or ended a run, and the wall time at which that happened. */
export interface StepMark extends StepKey {
  readonly atMs: number;
}

/** What a replay cannot have missed. */
export interface Coverage {
  /** The token of the shard's claim. Nothing is kept from earlier claims. */
  readonly owner: number;
  /** Nothing is missing after this wall time, except up to `lost`. */
  readonly sinceMs: number;
  readonly lost: StepMark | null;
}

/** How long emitted events and ended runs are kept for readers that come back, in milliseconds. */
export const REPLAY_MS = 90_000;

/** Every step is later than null. */
export function isLaterStep(step: StepKey, than: StepKey | null): boolean {
  if (than === null) return true;
  return step.createdAtMs === than.createdAtMs ? step.revision > than.revision : step.createdAtMs > than.createdAtMs;
}

export function isSameStep(one: StepKey | null, other: StepKey | null): boolean {
  return one?.createdAtMs === other?.createdAtMs && one?.revision === other?.revision;
}

export function stepKeyOf({ createdAtMs, revision }: StepKey): StepKey {
  return { createdAtMs, revision };
}

export function stepAfter({ createdAtMs, revision }: StepKey, atMs: number): StepMark {
  return { createdAtMs, revision: revision + 1, atMs };
}
