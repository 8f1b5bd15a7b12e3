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
/** The rest is kept for short lanes, so that a flood for a slow target cannot block its neighbours. */
const FLOODED_THREAD_BYTES_MAX = 240 * MIB;
const SHORT_LANE_BYTES_MAX = MIB;
/** Refusals may exceed the other bounds, because they say that those were reached. */
const REFUSALS_THREAD_BYTES_MAX = 272 * MIB;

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

export function hasThreadRoom({ bytes, hindrance, threadBytes }: Backlog): boolean {
  if (hindrance !== null && hindrance.kind !== "busy") return threadBytes < STUCK_THREAD_BYTES_MAX;
  return threadBytes < (bytes < SHORT_LANE_BYTES_MAX ? THREAD_BYTES_MAX : FLOODED_THREAD_BYTES_MAX);
}

export function hasRoomForRefusal({ threadBytes }: Backlog): boolean {
  return threadBytes < REFUSALS_THREAD_BYTES_MAX;
}

/** Whether a stopping node goes on waiting for events that have met this hindrance for so long. */
export function delaysStop(kind: HindranceKind, forMs: number): boolean {
  return kind === "busy" || (kind === "silent" && forMs < SILENCE_AT_STOP_MS);
}
