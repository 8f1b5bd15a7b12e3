/** Evidence from outside a log about its leader. A backend that polls needs fewer reads while the leader is heard. */
import type { Log } from "./log.js";

const hints = new WeakMap<Log, () => boolean>();

/** The caller must also call `checkLog` when the leader announces its end. */
export function setLeaderHint(log: Log, isHeard: () => boolean): void {
  hints.set(log, isHeard);
}

export function isLeaderHeard(log: Log): boolean {
  return hints.get(log)?.() === true;
}

const lastChoices = new WeakMap<Log, () => boolean>();

/** While the function returns true, this process's candidates lead only if no other candidate claims the log. */
export function setLastChoice(log: Log, isLast: () => boolean): void {
  lastChoices.set(log, isLast);
}

export function isLastChoice(log: Log): boolean {
  return lastChoices.get(log)?.() === true;
}

/** Returns the `silenceMs` of the candidate with this id if it has probably died, and else null. */
type Suspicion = (id: string) => number | null;

const suspicions = new WeakMap<Log, Suspicion>();

/**
 * Lets candidates replace a suspected leader at once. Their terms then begin before `isSure` is true, so use it only for
 * leaders that act through the log alone. The caller must also call `checkLog` at each new suspicion.
 */
export function setLeaderSuspicion(log: Log, suspicion: Suspicion): void {
  suspicions.set(log, suspicion);
}

export function leaderSuspicionOf(log: Log): Suspicion | undefined {
  return suspicions.get(log);
}
