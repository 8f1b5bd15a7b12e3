/** The changes that have left a machine's history while a watcher has yet to fetch them, as after a burst of events. */
import { type Linked, LinkedList } from "../../../../../machines/state/linked-list.js";
import type { NodeCore } from "../../core/core.js";

/** Beyond this, the oldest changes are dropped. */
const BYTES_MAX = 134_217_728;
/** What a change takes in memory besides its view. */
const CHANGE_BYTES = 256;
/** How long a watcher may take between an answer and its next question before it loses its place, in milliseconds. */
const GAP_MS = 5_000;
/** The search for watchers that have lost their place reads all cursors, so it pauses for this long, in milliseconds. */
const SWEEP_MS = 1_000;

interface Cursor {
  readonly after: number;
  readonly untilMs: number;
}

interface Kept<Change> extends Linked<Kept<Change>> {
  readonly change: Change;
  readonly bytes: number;
}

export class Backlog<Change extends { readonly number: number }> {
  readonly #core: NodeCore;
  readonly #bytesOf: (change: Change) => number;
  readonly #cursors = new Map<string, Cursor>();
  /** How many cursors are at each position. Watchers that keep up share a few positions. */
  readonly #counts = new Map<number, number>();
  readonly #kept = new LinkedList<Kept<Change>>();
  #bytes = 0;
  #sweepAtMs = 0;
  #isTrimDue = false;

  constructor(core: NodeCore, bytesOf: (change: Change) => number) {
    this.#core = core;
    this.#bytesOf = bytesOf;
  }

  /** The changes with a higher number, oldest first. */
  after(number: number): readonly Change[] {
    const changes: Change[] = [];
    for (let kept = this.#kept.last; kept !== null && kept.change.number > number; kept = kept.previous)
      changes.push(kept.change);
    return changes.toReversed();
  }

  /** False if no watcher needs what leaves the history. */
  get isAwaited(): boolean {
    return this.#cursors.size > 0;
  }

  /** Keeps the changes after a step for a watcher whose question is answered within `waitMs`. */
  expect(watcher: string, after: number, waitMs: number): void {
    this.#removeCursor(watcher);
    this.#cursors.set(watcher, { after, untilMs: this.#core.now() + waitMs + GAP_MS });
    this.#count(after, 1);
    this.#trim();
  }

  forget(watcher: string): void {
    if (this.#removeCursor(watcher)) this.#trim();
  }

  /** Takes a change that leaves the history, if a watcher needs it. */
  offer(change: Change): void {
    this.#sweepIfDue();
    if (!this.#isNeeded(change)) return;
    const bytes = CHANGE_BYTES + this.#bytesOf(change);
    this.#kept.add({ change, bytes, previous: null, next: null });
    this.#bytes += bytes;
    this.#trim();
  }

  /** Returns whether the watcher had one. */
  #removeCursor(watcher: string): boolean {
    const cursor = this.#cursors.get(watcher);
    if (cursor !== undefined) this.#count(cursor.after, -1);
    return this.#cursors.delete(watcher);
  }

  #count(position: number, change: 1 | -1): void {
    const count = (this.#counts.get(position) ?? 0) + change;
    if (count === 0) this.#counts.delete(position);
    else this.#counts.set(position, count);
  }

  #isNeeded({ number }: Change): boolean {
    for (const position of this.#counts.keys()) if (position < number) return true;
    return false;
  }

  #sweepIfDue(): void {
    const nowMs = this.#core.now();
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + SWEEP_MS;
    for (const [watcher, { untilMs }] of this.#cursors) if (untilMs <= nowMs) this.#removeCursor(watcher);
  }

  #trim(): void {
    this.#sweepIfDue();
    for (let oldest = this.#kept.first; oldest !== null; oldest = this.#kept.first) {
      if (this.#bytes <= BYTES_MAX && this.#isNeeded(oldest.change)) break;
      this.#bytes -= oldest.bytes;
      this.#kept.delete(oldest);
    }
    if (this.#kept.isEmpty || this.#isTrimDue || this.#core.isOver) return;
    this.#isTrimDue = true;
    this.#core.wait(() => {
      this.#isTrimDue = false;
      this.#trim();
    }, GAP_MS);
  }
}
