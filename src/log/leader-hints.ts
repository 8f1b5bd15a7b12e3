/** Evidence from outside a log that its leader lives. A backend that polls needs fewer reads while it has that. */
import type { Log } from "./log.js";

const hints = new WeakMap<Log, () => boolean>();

/** The caller must also call `checkLog` when the leader announces its end. */
export function setLeaderHint(log: Log, isHeard: () => boolean): void {
  hints.set(log, isHeard);
}

export function isLeaderHeard(log: Log): boolean {
  return hints.get(log)?.() === true;
}
