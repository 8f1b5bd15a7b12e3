/**
 * The adaptive heartbeat interval: it grows while a link is quiet and stable, and falls back to the minimum on any change.
 */
export interface HeartbeatOptions {
  /** Interval right after a change, milliseconds. */
  readonly minMs: number;
  /** Interval on a link that has been stable for long, milliseconds. */
  readonly maxMs: number;
}

const GROWTH = 1.25;
/** How much longer the interval is between nodes of one thread, which cannot die without each other. */
const LOCAL_FACTOR = 60;
const JITTER = 0.1;

/** The interval after one more undisturbed beat. */
export function growInterval(intervalMs: number, options: HeartbeatOptions): number {
  return Math.min(options.maxMs, intervalMs * GROWTH);
}

/**
 * The interval between nodes of one thread, milliseconds. Who watches whom inside a process needs no beats at all in OTP and
 * Akka; a few are left to tell the load of who is quiet.
 */
export function localIntervalMs({ maxMs }: HeartbeatOptions): number {
  return LOCAL_FACTOR * maxMs;
}

// A _watcher_ is a program that waits for a node's end with `watchNode`. It hears heartbeats, or else _signs of life_.

/** Heartbeats that are at least this far apart may be replaced by fewer signs of life. It is the default of `maxMs`. */
export const SLOW_BEAT_MS = 2_000;
/** A watcher believes a doubtful end notice after 5 s, unless a sign of life contradicts it. */
export const SIGN_INTERVAL_MS = 4_000;

/** The interval of the signs of life that a local session gives to watchers. A tree with faster detection keeps its rate. */
export function signIntervalMs({ maxMs }: HeartbeatOptions, deadMs: number): number {
  if (maxMs < SLOW_BEAT_MS || deadMs < 2 * SIGN_INTERVAL_MS) return maxMs;
  return Math.max(maxMs, SIGN_INTERVAL_MS);
}

/** When to beat next: up to a tenth earlier than promised, so that siblings spread out and none is late by jitter. */
export function jitteredMs(intervalMs: number, random: number): number {
  return Math.round(intervalMs * (1 - JITTER * random));
}
