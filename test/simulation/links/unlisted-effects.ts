/** Says why a handler's work may go unlisted although its task was cancelled. */
import type { TrailEntry } from "../../../machines/tasks/reading/descriptions.js";

/** As the manual promises. */
const HANDLER_WAIT_MS = 10_000;

/** A handler that has returned. All times are by the clock of its copy's queue. */
export interface Effect {
  readonly startMs: number;
  readonly endMs: number;
  /** When the user asked to cancel the original. */
  readonly cancelMs: number;
  /** How often the site has lost data since the task was created. */
  readonly resets: number;
  /** The audit log of the copy. */
  readonly trail: readonly Pick<TrailEntry, "what" | "atMs">[];
}

export function excuseFor(effect: Effect): "restored" | "outlasted" | "interrupted" | null {
  const { startMs, endMs, cancelMs, resets } = effect;
  if (resets > 0) return "restored";
  if (endMs - Math.max(startMs, cancelMs) >= HANDLER_WAIT_MS) return "outlasted";
  return wasInterrupted(effect) ? "interrupted" : null;
}

/** Whether a crash, a lost lease or a stop has ended this very attempt, so that no queue has heard of its result. */
function wasInterrupted({ startMs, endMs, trail }: Effect): boolean {
  const claimed = trail.findLastIndex(({ what, atMs }) => what === "task.claimed" && atMs <= Math.ceil(startMs));
  const end = trail[claimed + 1];
  return end?.what === "task.interrupted" || (end?.what === "task.released" && end.atMs < Math.floor(endMs));
}
