/**
 * Counts how often an invocation has lost its process, and decides when it is a suspect and when its actor is paused.
 *
 * A process that dies stores nothing, so a host marks an invocation before it starts it again, and removes its mark at
 * an orderly stop. The marks that remain are the count. The first run has no mark, and so costs no write.
 */
import { exponentialDelayMs } from "../state/exponential-delay.js";
import { HEALTHY_MS, type Interruptions, type Progress, type Retry, retryOf } from "./progress.js";

/** A crash also interrupts healthy invocations, and isolating those is slow. So the first crashes change nothing. */
const SUSPECT_AFTER = 2;
/** How long a suspect runs without the others at first. It doubles with each further interruption. */
export const TURN_MS = 5_000;
/** How many marks are kept beyond `interruptionsMax`. */
const EXTRA_MARKS = 8;
/** One mark proves nothing: it may be that of a replaced process that is still stopping. */
const CULPRIT_MARKS_MIN = 2;
const NONE: Interruptions = { hosts: [], strikes: 0, turn: null };

/** Why an invocation must run apart from the others. */
export interface Suspicion {
  readonly strikes: number;
  readonly turnMs: number;
}

/** The process that asks. */
export interface Marker {
  readonly host: string;
  readonly interruptionsMax: number;
  /** Whether another process is known to be alive or to have stopped in order, although its marks are still there. */
  readonly hasSurvived?: (host: string) => boolean;
  /** A file watcher's kill looks like a crash, so on a folder isolation begins with the last run before a pause. */
  readonly isOnFolder?: boolean;
}

export function isMarkedBy(progress: Progress, serial: number, { host }: Marker): boolean {
  return retryOf(progress, serial)?.interruptions?.hosts.at(-1) === host;
}

/** The interruptions without the marks of processes that were not killed: this one, and those that have survived. */
export function interruptionsOf(progress: Progress, serial: number, { host, hasSurvived }: Marker): Interruptions {
  const stored = retryOf(progress, serial)?.interruptions ?? NONE;
  const hosts = stored.hosts.filter((each) => each !== host && hasSurvived?.(each) !== true);
  if (stored.hosts.at(-1) === hosts.at(-1)) return { ...stored, hosts };
  return { hosts, strikes: stored.strikes - Number(stored.turn !== null), turn: null };
}

export function suspicionOf({ hosts, strikes }: Interruptions, marker: Marker): Suspicion | null {
  const { interruptionsMax, isOnFolder = false } = marker;
  if (isOnFolder && hosts.length < interruptionsMax - 1) return null;
  const beyond = hosts.length - Math.min(SUSPECT_AFTER, interruptionsMax);
  return beyond < 0 ? null : { strikes, turnMs: exponentialDelayMs(TURN_MS, HEALTHY_MS, beyond) };
}

/** Only an invocation that ran alone when its process died is blamed for the crash. */
export function isCulprit({ hosts, turn }: Interruptions, { interruptionsMax }: Marker): boolean {
  return turn === "alone" && hosts.length >= Math.max(CULPRIT_MARKS_MIN, interruptionsMax);
}

/** The interruptions as they must read if the run that starts now kills its process. */
export function marked({ hosts, strikes }: Interruptions, marker: Marker, turn: Interruptions["turn"]): Interruptions {
  const kept = [...hosts, marker.host].slice(-(marker.interruptionsMax + EXTRA_MARKS));
  return { hosts: kept, strikes: strikes + Number(turn !== null), turn };
}

/** Returns the retries with these interruptions of one invocation. Null, or no marks, removes them. */
export function withInterruptions(
  progress: Progress,
  serial: number,
  interruptions: Interruptions | null,
  nowMs: number,
): readonly Retry[] {
  const others = progress.retries.filter((retry) => retry.serial !== serial);
  const before = retryOf(progress, serial);
  const isKept = before !== undefined && (before.failures > 0 || !before.isStarted || before.hold !== undefined);
  // An entry without failures only carries the marks: its invocation is to run now.
  const blank: Retry = {
    serial,
    failures: 0,
    retryAtMs: nowMs,
    error: { message: "it was restarted" },
    isStarted: true,
  };
  const { interruptions: _, ...retry } = isKept ? before : blank;
  if (interruptions !== null && interruptions.hosts.length > 0) return [...others, { ...retry, interruptions }];
  return isKept ? [...others, retry] : others;
}
