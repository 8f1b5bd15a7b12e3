/**
 * Decides what becomes of an unanswered call when its link changes. A wrong choice runs a handler twice, or reports "not
 * started" of a call that has run, so all choices are made here.
 *
 * The _executor_ is the process at the other end of the link. A call's _exposure_ is what earlier sessions may have done
 * with it. Its state says only where it is in the present session.
 */
import type { CommandState } from "./command.js";

/** It only grows, in this order. */
export type Exposure =
  /** No earlier session had the call. */
  | "none"
  /** The present executor got it in an earlier session, and its answer may be lost. */
  | "sentBefore"
  /** Another executor may have got it, so no rejection proves that it did not begin. */
  | "mayHaveBegun";

export type LinkChange =
  /** The session is over for now, but its executor may come back. */
  | "suspended"
  /** The executor has crashed, or is cut off. */
  | "lost"
  /** The executor has left in order: it has answered whatever it began in this session. */
  | "left"
  /** As `left`, and another executor is there or on its way. */
  | "succeeded"
  /** The executor that was on its way has not come. */
  | "forsaken"
  /** The link is of no use to its pool for now. */
  | "recalled"
  /** A session with the same executor has opened. It answers a known id from its cache. */
  | "resumed"
  /** A session with another executor has opened. */
  | "restarted"
  /** The caller's node or the link has ended. */
  | "closed";

export type Action =
  /** Leave the call as it is. */
  | "keep"
  /** It is unsent, and waits to be sent. */
  | "wait"
  /** It was sent but did not begin, and waits as if it were unsent. */
  | "takeBack"
  /** It may have begun, and waits to be sent again. */
  | "postpone"
  /** As `postpone`, unless too many executors have crashed with it. */
  | "retry"
  /** Send its cancel again. */
  | "cancelAgain"
  /** End it as not started. */
  | "reject"
  /** End it as not started, because the member leaves. Its pool then chooses another one. */
  | "returnToPool"
  /** End it as unknown, and count the crash of its executor. */
  | "lose"
  /** End it as unknown. No executor has crashed. */
  | "abandon";

export interface OpenCall {
  readonly state: CommandState;
  readonly exposure: Exposure;
  readonly isIdempotent: boolean;
  /** Other members of a pool can run it. */
  readonly isPooled: boolean;
}

export interface Fate {
  readonly action: Action;
  readonly exposure: Exposure;
}

export function fateOf(change: LinkChange, call: OpenCall): Fate {
  const { state, exposure, isIdempotent, isPooled } = call;
  const isUnsent = state === "queued";
  switch (change) {
    case "suspended":
      return { action: "keep", exposure: isUnsent ? exposure : sentBefore(exposure) };
    case "lost":
      // If it was only cut off, the executor comes back and is told what was cancelled.
      return state === "cancelling" ? { action: "keep", exposure } : afterLoss(call);
    case "left":
    case "succeeded":
      return exposure === "none" ? { action: afterLeaving(call, change === "succeeded"), exposure } : afterLoss(call);
    case "forsaken":
      return { action: isUnsent && !isIdempotent ? "reject" : "keep", exposure };
    case "recalled":
      return { action: isUnsent && isPooled ? "reject" : "keep", exposure };
    case "resumed":
      if (state === "cancelling") return { action: "cancelAgain", exposure };
      return isUnsent ? { action: "wait", exposure } : { action: "postpone", exposure: sentBefore(exposure) };
    case "restarted":
      return afterRestart(call);
    case "closed":
      return { action: isUnsent ? "reject" : "abandon", exposure };
    default:
      return change satisfies never;
  }
}

function sentBefore(exposure: Exposure): Exposure {
  return exposure === "none" ? "sentBefore" : exposure;
}

/** Nothing says what the executor has done with the call. Only an idempotent call goes on. */
function afterLoss({ state, exposure, isIdempotent }: OpenCall): Fate {
  const goesOn = isIdempotent && state !== "cancelling";
  if (state !== "queued") return { action: goesOn ? "postpone" : "lose", exposure: "mayHaveBegun" };
  return { action: goesOn ? "wait" : "reject", exposure: exposure === "none" ? "none" : "mayHaveBegun" };
}

/** The call has certainly not begun. */
function afterLeaving({ state, isIdempotent, isPooled }: OpenCall, hasSuccessor: boolean): Action {
  if (state === "cancelling" || !(isIdempotent || hasSuccessor)) return "reject";
  if (isPooled) return "returnToPool";
  return state === "queued" ? "wait" : "takeBack";
}

function afterRestart(call: OpenCall): Fate {
  if (call.state === "queued" && call.exposure === "none") return { action: "wait", exposure: "none" };
  const fate = afterLoss(call);
  return fate.action === "postpone" ? { action: "retry", exposure: fate.exposure } : fate;
}
