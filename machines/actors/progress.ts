/** What a durable actor waits for, and when it next needs its host. */
import type { StoredError } from "../state/stored-error.js";

/** The failures of a timer, an invocation, or the first parked message. */
export interface Retry {
  /** The number of the timer or invocation, or `MESSAGE_SERIAL`. */
  readonly serial: number;
  readonly failures: number;
  readonly retryAtMs: number;
  readonly error: StoredError;
  /** An invocation has been started again, or a timer waits only for its deadline. */
  readonly isStarted: boolean;
  /** Of an invocation that a host has started again. Such an entry may have no failures. */
  readonly interruptions?: Interruptions;
  /** Of an invocation that a deploy has kept from running, or a timer that has outlasted one. It may have no failures. */
  readonly hold?: Hold;
}

/** The time for which a deploy has kept an invocation from running. See `holds.ts`. */
export interface Hold {
  readonly sinceMs: number;
  /** Absent until the invocation starts. */
  readonly untilMs?: number;
}

/** The runs of an invocation that have not ended in order. See `interruptions.ts`. */
export interface Interruptions {
  /** The processes that started them, the latest last. */
  readonly hosts: readonly string[];
  /** How many of its turns as a suspect have ended in a crash, in a row. */
  readonly strikes: number;
  /** The turn in which the latest run is. */
  readonly turn: "alone" | "group" | null;
}

export const MESSAGE_SERIAL = 0;

/** A callback or observable that has worked for this long since its last restart gets its attempts back. */
export const HEALTHY_MS = 60_000;

export interface Progress {
  readonly isDone: boolean;
  readonly updatedAtMs: number;
  readonly pause: { readonly cause: string } | null;
  /** In the order in which they fire. `storedAtMs` is the deadline before the timer's delay was changed. */
  readonly timers: readonly { readonly serial: number; readonly dueAtMs: number; readonly storedAtMs?: number }[];
  readonly invocations: readonly { readonly serial: number }[];
  /** Those of the invocations that a task or a workflow run carries out. They need no host until their result comes. */
  readonly handoffs?: readonly { readonly serial: number }[];
  readonly parked: readonly unknown[];
  readonly retries: readonly Retry[];
}

export function retryOf({ retries }: Progress, serial: number): Retry | undefined {
  return retries.length === 0 ? undefined : retries.find((retry) => retry.serial === serial);
}

export function handoffOf<Handoff extends { readonly serial: number }>(
  { handoffs }: { readonly handoffs?: readonly Handoff[] },
  serial: number,
): Handoff | undefined {
  return handoffs?.find((handoff) => handoff.serial === serial);
}

/** When the first timer fires. While it waits for a retry, the later timers wait too. */
export function timerAtMs(progress: Progress): number {
  const first = progress.timers[0];
  if (first === undefined) return Infinity;
  const retry = retryOf(progress, first.serial);
  const atMs = retry === undefined || retry.isStarted ? first.dueAtMs : retry.retryAtMs;
  return first.storedAtMs === undefined ? atMs : Math.max(atMs, first.dueAtMs);
}

/** When the first parked message is applied. */
export function messageAtMs(progress: Progress): number {
  return progress.parked.length === 0 ? Infinity : (retryOf(progress, MESSAGE_SERIAL)?.retryAtMs ?? 0);
}

/** When an invocation that has failed starts again. */
export function restartAtMs(progress: Progress, serial: number): number {
  const retry = retryOf(progress, serial);
  return retry === undefined || retry.isStarted ? Infinity : retry.retryAtMs;
}

/** Whether the invocation is to be running now. */
export function isInvoked(progress: Progress, serial: number): boolean {
  const isActive = progress.pause === null && progress.invocations.some((each) => each.serial === serial);
  return isActive && restartAtMs(progress, serial) === Infinity;
}

/** When the present host must next step the actor, or delete it after `doneMs`. Null means never. */
export function nextWakeAtMs(progress: Progress, doneMs: number | null): number | null {
  if (progress.isDone) return doneMs === null ? null : Math.ceil(progress.updatedAtMs + doneMs);
  if (progress.pause !== null) return null;
  let atMs = Math.min(timerAtMs(progress), messageAtMs(progress));
  for (const { serial } of progress.invocations) atMs = Math.min(atMs, restartAtMs(progress, serial));
  return atMs === Infinity ? null : atMs;
}

/**
 * When a later host must load the actor. That is at once if an invocation has to be started again, or if the snapshot
 * did not fit, because that host may run a corrected machine. For the same reason, a longer delay does not count.
 */
export function storedWakeAtMs(progress: Progress, doneMs: number | null): number | null {
  const isRunning =
    progress.pause === null &&
    progress.invocations.some(
      ({ serial }) => restartAtMs(progress, serial) === Infinity && handoffOf(progress, serial) === undefined,
    );
  return isRunning || progress.pause?.cause === "snapshot" ? 0 : unpostponedWakeAtMs(progress, doneMs);
}

function unpostponedWakeAtMs(progress: Progress, doneMs: number | null): number | null {
  let atMs = nextWakeAtMs(progress, doneMs);
  if (atMs === null) return null;
  for (const { storedAtMs = Infinity } of progress.timers) atMs = Math.min(atMs, storedAtMs);
  return atMs;
}

/** Returns the retries with this one in place of any other of its serial. */
export function withRetry({ retries }: Progress, retry: Retry): readonly Retry[] {
  return [...retries.filter(({ serial }) => serial !== retry.serial), retry];
}

/** Drops the retries of what is no longer pending. */
export function liveRetries({ retries, timers, invocations, parked }: Progress): readonly Retry[] {
  return retries.filter(({ serial }) =>
    serial === MESSAGE_SERIAL ? parked.length > 0 : [...timers, ...invocations].some((each) => each.serial === serial),
  );
}
