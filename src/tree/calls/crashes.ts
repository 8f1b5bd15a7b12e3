/**
 * Counts the targets that crashed while they had a call, so that a call which crashes its handler is not resent until no
 * target is left.
 *
 * A failed target, or the node next to it, reports the crash, but only the caller knows its retry options. So the count
 * travels in the outcome's `handlerCode`, which `EXECUTOR_LOST` does not use otherwise and which relays pass on.
 */
import { NOTHING_TOLD, type Outcome, uncompleted } from "./call.js";

/** A call ends after this many crashes, unless its caller has set `retry.maxAttempts`. */
export const CRASHES_MAX = 2;

const CRASHED = "CRASHED_";

/** The outcome of a call whose executor was lost, after `crashes` targets have crashed with it. */
export function executorLost(why: string, crashes: number): Outcome {
  const handlerCode = crashes === 0 ? "" : `${CRASHED}${crashes}`;
  return uncompleted("unknown", "EXECUTOR_LOST", why, { ...NOTHING_TOLD, handlerCode });
}

/** How many crashes an outcome reports. */
export function crashesIn({ code, handlerCode }: Outcome): number {
  if (code !== "EXECUTOR_LOST" || !handlerCode.startsWith(CRASHED)) return 0;
  return Number(handlerCode.slice(CRASHED.length)) || 0;
}
