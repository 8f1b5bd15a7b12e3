/**
 * Counts the targets that crashed while they had a call, so that a call which crashes its handler is not resent until no
 * target is left.
 *
 * The node next to the target sees the crash, but only the caller knows its retry options. So the count travels in the
 * outcome's `handlerCode`, which `EXECUTOR_LOST` does not use otherwise and which relays of every release pass on.
 */
import { saysNodeFailed } from "../../../machines/state/legacy-wording.js";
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
export function crashesIn({ code, message, handlerCode }: Outcome): number {
  if (code !== "EXECUTOR_LOST") return 0;
  if (handlerCode.startsWith(CRASHED)) return Number(handlerCode.slice(CRASHED.length)) || 0;
  return saysNodeFailed(message) ? 1 : 0;
}
