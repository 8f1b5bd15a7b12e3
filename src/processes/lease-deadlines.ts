/**
 * Keeps the watchdog informed of when the leases of this thread's programs run out. The watchdog then kills the programs,
 * also if this process is frozen and another one is about to get their lock.
 *
 * LDL1. The watchdog learns of a renewal only afterwards, so its deadline is never later than the lease's end.
 * LDL2. The leases are read more often as their end comes near, so that a late renewal still saves the program.
 */
import type { LeaseReader } from "../base/async/leased-signals.js";

export interface LeasedGroup {
  /** The id of the process group. */
  readonly id: number;
  readonly lease: LeaseReader;
  /** Called if this process finds that the lease is lost. */
  kill(): void;
}

/** Takes the time, by `performance.now()`, at which each process group is to be killed. It replaces all earlier ones. */
export type SetDeadlines = (deadlines: ReadonlyMap<number, number>) => void;

const POLL_MAX_MS = 250;
const POLL_MIN_MS = 10;

/** Two readings of an unchanged lease give deadlines that differ by less than this. */
const JITTER_MS = 5;

export class LeaseDeadlines {
  readonly #setDeadlines: SetDeadlines;
  readonly #groups = new Set<LeasedGroup>();
  readonly #deadlines = new Map<number, number>();
  #timer: NodeJS.Timeout | undefined;

  constructor(setDeadlines: SetDeadlines) {
    this.#setDeadlines = setDeadlines;
  }

  /** Call the returned function when the group is gone, because ids are reused. */
  add(group: LeasedGroup): () => void {
    this.#groups.add(group);
    if (this.#groups.size === 1 || group.lease() < Infinity) this.#review();
    return () => {
      this.#groups.delete(group);
      if (this.#groups.size === 0) clearTimeout(this.#timer);
      if (this.#deadlines.delete(group.id)) this.#setDeadlines(this.#deadlines);
    };
  }

  #review(): void {
    let hasChanged = false;
    let shortestMs = Infinity;
    for (const group of this.#groups) {
      const nowMs = performance.now(); // LDL1
      const leftMs = group.lease();
      if (leftMs === 0) {
        this.#groups.delete(group);
        group.kill();
        continue;
      }
      shortestMs = Math.min(shortestMs, leftMs);
      if (this.#note(group.id, nowMs + leftMs)) hasChanged = true;
    }
    if (hasChanged) this.#setDeadlines(this.#deadlines);
    clearTimeout(this.#timer);
    if (this.#groups.size === 0) return;
    const pollMs = Math.max(POLL_MIN_MS, Math.min(POLL_MAX_MS, shortestMs / 4)); // LDL2
    this.#timer = setTimeout(() => this.#review(), pollMs).unref();
  }

  /** Returns whether the group's deadline has changed. */
  #note(id: number, atMs: number): boolean {
    if (atMs === Infinity) return this.#deadlines.delete(id);
    if (Math.abs(atMs - (this.#deadlines.get(id) ?? Infinity)) < JITTER_MS) return false;
    this.#deadlines.set(id, atMs);
    return true;
  }
}
