/**
 * Decides how many events may wait for one target, and for how long. The rules are the same in a sender's outbox and in a
 * node that keeps the events of another process.
 */
import type { HindranceKind } from "../node/hindrance.js";

const MIB = 1_024 * 1_024;

const LANE_EVENTS_MAX = 131_072;
const LANE_BYTES_MAX = 64 * MIB;
const THREAD_BYTES_MAX = 256 * MIB;
/** The rest is kept for targets that take their events, so that absent ones cannot block those. */
const STUCK_THREAD_BYTES_MAX = 192 * MIB;

/** For how long a stop waits for a target that does not answer. */
export const SILENCE_AT_STOP_MS = 1_000;

/** What waits for one target. */
export interface Backlog {
  readonly count: number;
  readonly bytes: number;
  /** False if only its bytes are bounded. */
  readonly isCounted: boolean;
  /** Null while its events flow. */
  readonly hindrance: { readonly kind: HindranceKind } | null;
  /** The bytes of all events that wait in this thread. */
  readonly threadBytes: number;
}

export function eventsMaxOf({ isCounted }: Backlog): number {
  return isCounted ? LANE_EVENTS_MAX : Infinity;
}

/** Returns why no further event may wait, or null if one may. */
export function whyFull(backlog: Backlog): string | null {
  const { count, bytes } = backlog;
  if (count >= eventsMaxOf(backlog)) return `${count} events wait for that node already`;
  if (bytes >= LANE_BYTES_MAX)
    return `${count} events wait for that node already, and take ${LANE_BYTES_MAX / MIB} MiB`;
  return hasThreadRoom(backlog) ? null : "too many events wait in this process already";
}

export function hasThreadRoom({ hindrance, threadBytes }: Backlog): boolean {
  const isStuck = hindrance !== null && hindrance.kind !== "busy";
  return threadBytes < (isStuck ? STUCK_THREAD_BYTES_MAX : THREAD_BYTES_MAX);
}

/** Whether a stopping node goes on waiting for events that have met this hindrance for so long. */
export function delaysStop(kind: HindranceKind, forMs: number): boolean {
  return kind === "busy" || (kind === "silent" && forMs < SILENCE_AT_STOP_MS);
}
