/** The clock of a `testApp`. It knows what is due at which date, and whether the runtime is idle. */
import type { Timer } from "../../base/time/clock.js";
import type { ManualClock, UserWork } from "../../base/time/manual-clock.js";
import { type Entry, TimerHeap } from "../world/timer-heap.js";
import { RunningWork } from "./running-work.js";
import { unfakedClock } from "../world/unfaked-clock.js";

/** A timer that the real clock does not keep. Its callback is null once it has fired or was cleared. */
type OwnTimer = Pick<Entry, "callback">;

/** Longer sleeps are the backoffs of work that is stuck, such as a message to a kind that has no host. */
const SHORT_SLEEP_MAX_MS = 200;

export class TestClock implements ManualClock {
  readonly isManual = true;
  readonly work = new RunningWork(() => this.#dateMs);
  watchWait: ManualClock["watchWait"] = () => () => {};
  readonly #timers = new TimerHeap();
  readonly #chores = new TimerHeap();
  readonly #own = new WeakSet<Timer>();
  readonly #shortSleeps = new Set<Timer>();
  /** Each pause of a poll, with the function that ends it. */
  readonly #pauses = new Map<Timer, () => void>();
  /** The real timer of each limit, with its timer on the date. */
  readonly #limits = new Map<Timer, Timer>();
  /** The later dates at which the polls will find something. */
  readonly #pollDates = new Set<number>();
  /** The limits that have ended in real time and that the present pass will reach, with the functions that end them. */
  readonly #overdue = new Map<Timer, { readonly atMs: number; readonly expire: () => void }>();
  /** The date at which the present pass ends. */
  #targetMs: number | null = null;
  #isPollDue = false;
  #dateMs: number;
  #deferred = 0;

  constructor(startMs: number) {
    this.#dateMs = startMs;
  }

  /** Whether the runtime has work at the current date. Users' code may run although it has none. */
  get isBusy(): boolean {
    return this.#deferred > 0 || this.#shortSleeps.size > 0;
  }

  get hasDeferred(): boolean {
    return this.#deferred > 0;
  }

  get isPassing(): boolean {
    return this.#targetMs !== null;
  }

  /** Whether a limit has ended in real time, so that the date must move on to it without waiting for users' code. */
  get isBehind(): boolean {
    return this.#overdue.size > 0 && [...this.#overdue.values()].some(({ atMs }) => atMs > this.#dateMs);
  }

  /** The next date at which something is due, or Infinity. */
  get nextDueMs(): number {
    return this.#timers.peek()?.atMs ?? Infinity;
  }

  now(): number {
    return unfakedClock.now();
  }

  wallNow(): number {
    return this.#dateMs;
  }

  defer(callback: () => void): void {
    this.#deferred++;
    unfakedClock.defer(() => {
      this.#deferred--;
      this.work.runAsRuntime(callback);
    });
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    if (delayMs > 0) return unfakedClock.setTimeout(() => this.work.runAsRuntime(callback), delayMs);
    const timer: OwnTimer = { callback };
    this.#own.add(timer);
    this.#fireSoon(timer);
    return timer;
  }

  setAt(callback: () => void, atMs: number, isChore = false): Timer {
    if (atMs <= this.#dateMs) return this.setTimeout(callback, 0);
    const timer = (isChore ? this.#chores : this.#timers).add(Math.ceil(atMs), callback);
    this.#own.add(timer);
    return timer;
  }

  setSleep(callback: () => void, delayMs: number): Timer {
    const timer = this.#setOnce(callback, delayMs);
    if (delayMs <= SHORT_SLEEP_MAX_MS) this.#shortSleeps.add(timer);
    return timer;
  }

  setPause(callback: () => void, delayMs: number): Timer {
    const timer = this.#setOnce(callback, delayMs);
    this.#pauses.set(timer, callback);
    return timer;
  }

  setLimit(callback: () => void, delayMs: number): Timer {
    const atMs = Math.ceil(this.#dateMs + delayMs);
    const expire = (): void => {
      this.clearTimeout(timer);
      callback();
    };
    const expireInRealTime = (): void => {
      if (this.#targetMs === null || atMs > this.#targetMs) return expire();
      this.#overdue.set(timer, { atMs, expire });
      this.work.notify();
    };
    const timer = this.setTimeout(expireInRealTime, delayMs);
    this.#limits.set(timer, this.setAt(expire, atMs));
    return timer;
  }

  clearTimeout(timer: Timer): void {
    const onDate = this.#limits.get(timer);
    if (onDate !== undefined) this.clearTimeout(onDate);
    this.#limits.delete(timer);
    this.#overdue.delete(timer);
    this.#shortSleeps.delete(timer);
    this.#pauses.delete(timer);
    if (this.#own.has(timer)) (timer as OwnTimer).callback = null;
    else unfakedClock.clearTimeout(timer);
  }

  pollAt(atMs: number): void {
    if (atMs <= this.#dateMs) this.#isPollDue = true;
    if (atMs <= this.#dateMs || this.#pollDates.has(atMs)) return;
    this.#pollDates.add(atMs);
    this.setAt(() => {
      this.#pollDates.delete(atMs);
      this.#isPollDue = true;
    }, atMs);
  }

  beginWork(name: string, signal?: AbortSignal): UserWork {
    return this.work.begin(name, signal);
  }

  beginPass(targetMs: number): void {
    this.#targetMs = targetMs;
  }

  /** A pass that has failed may not have reached the overdue limits. */
  endPass(): void {
    this.#targetMs = null;
    for (const { expire } of this.#overdue.values()) this.work.runAsRuntime(expire);
  }

  /** Sets the date, and fires the timers that are due by then. */
  moveTo(dateMs: number): void {
    this.#dateMs = dateMs;
    for (const heap of [this.#chores, this.#timers]) {
      for (let due = heap.peek(); due !== undefined && due.atMs <= dateMs; due = heap.peek()) {
        heap.pop();
        this.#fireSoon(due);
      }
    }
  }

  /** Ends the pauses of the polls if these will find something, and returns whether they will. */
  pollIfDue(): boolean {
    if (!this.#isPollDue) return false;
    this.#isPollDue = false;
    for (const [timer, callback] of this.#pauses) {
      this.clearTimeout(timer);
      this.defer(callback);
    }
    return true;
  }

  #setOnce(callback: () => void, delayMs: number): Timer {
    const timer = this.setTimeout(() => {
      this.clearTimeout(timer);
      callback();
    }, delayMs);
    return timer;
  }

  #fireSoon(timer: OwnTimer): void {
    this.defer(() => {
      const { callback } = timer;
      timer.callback = null;
      callback?.();
    });
  }
}
