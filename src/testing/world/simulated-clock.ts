/**
 * A clock in virtual time: nothing waits, everything happens in order of its time and, at one time, of its arming.
 *
 * Handlers are async functions, so between two instants the clock lets all promise reactions run before time moves on.
 */
import { duration } from "../../base/option-checks.js";
import type { Clock, Timer } from "../../base/time/clock.js";
import { afterMicrotasks, nextTurn } from "./unfaked-clock.js";
import { type Entry, TimerHeap } from "./timer-heap.js";

export interface SimulatedClockOptions {
  /** Wall-clock time at virtual time 0, milliseconds since 1970. @default 1_700_000_000_000 */
  readonly wallStartMs?: number;
}

export interface RunOptions {
  /** Gives up after this much virtual time, milliseconds. */
  readonly withinMs: number;
}

/** A real turn costs more than most instants. Node runs `nextTick` callbacks once no promise reaction is left. */
const REAL_TURN_EVERY = 64;

export class SimulatedClock implements Clock {
  readonly #timers = new TimerHeap();
  #wallStartMs: number;
  #nowMs = 0;
  #pending = 0;
  #steps = 0;
  #instants = 0;

  constructor(options: SimulatedClockOptions = {}) {
    this.#wallStartMs = options.wallStartMs ?? 1_700_000_000_000;
  }

  /** Callbacks that have run. */
  get steps(): number {
    return this.#steps;
  }

  /** Timeouts and deferred callbacks that have not run. */
  get pending(): number {
    return this.#pending;
  }

  now(): number {
    return this.#nowMs;
  }

  wallNow(): number {
    return this.#wallStartMs + this.#nowMs;
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    this.#pending++;
    return this.#timers.add(this.#nowMs + Math.max(0, delayMs), callback);
  }

  clearTimeout(timer: Timer): void {
    const entry = timer as Entry;
    if (entry.callback === null) return;
    entry.callback = null;
    this.#pending--;
  }

  defer(callback: () => void): void {
    this.setTimeout(callback, 0);
  }

  /**
   * Moves the date forward without running any timer or heartbeat. The sleeps, retries and deadlines of workflows follow
   * the date, so `skip(86_400_000)` and then `advance(1_000)` ends a day's sleep at the cost of one virtual second.
   *
   * @throws InvalidOptionError
   */
  skip(ms: number): void {
    this.#wallStartMs += duration("ms", ms, 0);
  }

  /** Lets `ms` of virtual time pass. */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    await settle(this.#instants++);
    while (await this.#step(untilMs));
    this.#nowMs = untilMs;
  }

  /** Lets time pass until the condition holds; returns whether it did in time. */
  async runUntil(condition: () => boolean, { withinMs }: RunOptions): Promise<boolean> {
    const untilMs = this.#nowMs + withinMs;
    await settle(this.#instants++);
    while (!condition()) if (!(await this.#step(untilMs))) return condition();
    return true;
  }

  /** Runs everything due at the next instant; returns false when nothing is due by `untilMs`. */
  async #step(untilMs: number): Promise<boolean> {
    const next = this.#timers.peek();
    if (next === undefined || next.atMs > untilMs) return false;
    this.#nowMs = Math.max(this.#nowMs, next.atMs);
    // What is armed while these run, even for this very instant, comes after the promise reactions of these.
    const lastOrder = this.#timers.nextOrder;
    for (let due = this.#timers.peek(); due !== undefined && due.atMs <= this.#nowMs; due = this.#timers.peek()) {
      if (due.order >= lastOrder) break;
      this.#fire(due);
    }
    await settle(this.#instants++);
    return true;
  }

  #fire(entry: Entry): void {
    this.#timers.pop();
    const { callback } = entry;
    entry.callback = null;
    this.#pending--;
    this.#steps++;
    callback?.();
  }
}

/** Lets all promise reactions run, and now and then a real turn of the event loop, so that the process stays alive. */
function settle(instant: number): Promise<void> {
  return instant % REAL_TURN_EVERY === 0 ? nextTurn() : afterMicrotasks();
}
