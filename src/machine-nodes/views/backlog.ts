/**
 * The changes that a machine's watchers have yet to fetch. It keeps each one as callers get it, encoded, so that it holds
 * no context, and its bounds count what it holds.
 *
 * A watcher with a _cursor_ is asking, or has just been answered, and gets every change. A watcher that does not ask
 * again in time is _late_: it may be gone, or its answer may have been lost. Only the latest changes wait for it. For a
 * caller that waits for a state, the first change into that state waits in the same way.
 */
import { type Linked, LinkedList } from "../../../machines/state/linked-list.js";
import type { MachineView } from "../../statechart/view.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { ResolvedMachine } from "../../node-api/machine-options.js";
import { type EncodedView, encodeView } from "./sendable-views.js";

/** Beyond this, the oldest changes are dropped. */
const BYTES_MAX = 134_217_728;
const LATE_BYTES_MAX = 8_388_608;
/** What a change takes in memory besides its view. */
const CHANGE_BYTES = 512;
/** How long a watcher may take between an answer and its next question before it is late, in milliseconds. */
const GAP_MS = 5_000;
/** How long changes wait for a late watcher, in milliseconds. */
const RETURN_MAX_MS = 60_000;
/** The search for late watchers reads all cursors, so it pauses for this long, in milliseconds. */
const SWEEP_MS = 1_000;

export interface Change {
  readonly number: number;
  /** With `encoded`, it has only the state. */
  readonly view: MachineView;
  readonly encoded?: EncodedView;
}

export type ChangeTest = (change: Change) => boolean;

interface Cursor {
  readonly after: number;
  readonly untilMs: number;
}

interface AwaitedState {
  readonly isReached: ChangeTest;
  readonly untilMs: number;
}

interface Kept extends Change, Linked<Kept> {
  readonly bytes: number;
}

export class Backlog {
  readonly #core: NodeCore;
  readonly #spec: ResolvedMachine;
  readonly #cursors = new Map<string, Cursor>();
  /** How many cursors are at each position. Watchers that keep up share a few positions. */
  readonly #counts = new Map<number, number>();
  readonly #awaited = new Map<string, AwaitedState>();
  readonly #kept = new LinkedList<Kept>();
  #keptCount = 0;
  #bytes = 0;
  /** Until when a late watcher may come back. */
  #lateUntilMs = -Infinity;
  /** Until when a caller may come back for a state that has been reached. */
  #reachedUntilMs = -Infinity;
  #sweepAtMs = 0;
  #isTrimDue = false;

  constructor(core: NodeCore, spec: ResolvedMachine) {
    this.#core = core;
    this.#spec = spec;
  }

  /** Whether a caller may still ask for later changes. */
  get isFollowed(): boolean {
    this.#sweepIfDue();
    return this.#isWatched || this.#awaited.size > 0;
  }

  /** The changes with a higher number, oldest first. */
  after(number: number): readonly Change[] {
    const changes: Change[] = [];
    for (let kept = this.#kept.last; kept !== null && kept.number > number; kept = kept.previous) changes.push(kept);
    return changes.toReversed();
  }

  /** Keeps the changes after a step for a watcher whose question is answered within `waitMs`. */
  expect(watcher: string, after: number, waitMs: number): void {
    this.#removeCursor(watcher);
    this.#cursors.set(watcher, { after, untilMs: this.#core.now() + waitMs + GAP_MS });
    this.#count(after, 1);
    this.#trim();
  }

  /** Keeps the next change that passes the test. Callers that wait for the same states pass the same `key`. */
  expectState(key: string, isReached: ChangeTest, waitMs: number): void {
    const untilMs = Math.max(this.#core.now() + waitMs + RETURN_MAX_MS, this.#awaited.get(key)?.untilMs ?? 0);
    this.#awaited.set(key, { isReached, untilMs });
  }

  /** A watcher that is forgotten is never late. */
  forget(watcher: string): void {
    if (this.#removeCursor(watcher)) this.#trim();
  }

  /** Keeps a change if a caller needs it, and if it is newer than those that are kept. Returns it as it is kept. */
  offer(change: Change): Change | null {
    if (!this.isFollowed || change.number <= (this.#kept.last?.number ?? 0)) return null;
    const isAwaited = this.#noteReachedStates(change);
    if (!isAwaited && !this.#isWatched) return null;
    const kept = this.#keep(change);
    this.#trim();
    return kept;
  }

  get #isWatched(): boolean {
    return this.#cursors.size > 0 || this.#core.now() < this.#lateUntilMs;
  }

  /** Returns whether the change has reached any. */
  #noteReachedStates(change: Change): boolean {
    const { size } = this.#awaited;
    for (const [key, { isReached }] of this.#awaited) if (isReached(change)) this.#awaited.delete(key);
    if (this.#awaited.size === size) return false;
    this.#reachedUntilMs = this.#core.now() + RETURN_MAX_MS;
    return true;
  }

  #keep({ number, view }: Change): Change {
    const shared = encodeView(this.#core, this.#spec, view);
    // A copy, because the encoder's bytes are part of a larger buffer.
    const encoded = shared instanceof Uint8Array ? new Uint8Array(shared) : shared;
    const bytes = CHANGE_BYTES + (encoded instanceof Uint8Array ? encoded.length : encoded.problem.length);
    const state = { value: view.value, status: view.status, tags: view.tags, context: undefined };
    const kept = { number, view: state, encoded, bytes, previous: null, next: null };
    this.#kept.add(kept);
    this.#keptCount++;
    this.#bytes += bytes;
    return kept;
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

  #mayStay({ number }: Change): boolean {
    if (this.#bytes > BYTES_MAX) return false;
    for (const position of this.#counts.keys()) if (position < number) return true;
    const mayBeFetched = this.#core.now() < Math.max(this.#lateUntilMs, this.#reachedUntilMs);
    return mayBeFetched && this.#bytes <= LATE_BYTES_MAX && this.#keptCount <= this.#spec.historyMax;
  }

  #sweepIfDue(): void {
    const nowMs = this.#core.now();
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + SWEEP_MS;
    for (const [key, { untilMs }] of this.#awaited) if (untilMs <= nowMs) this.#awaited.delete(key);
    for (const [watcher, { untilMs }] of this.#cursors) {
      if (untilMs > nowMs) continue;
      this.#removeCursor(watcher);
      this.#lateUntilMs = Math.max(this.#lateUntilMs, untilMs + RETURN_MAX_MS);
    }
  }

  #trim(): void {
    this.#sweepIfDue();
    for (let oldest = this.#kept.first; oldest !== null && !this.#mayStay(oldest); oldest = this.#kept.first) {
      this.#bytes -= oldest.bytes;
      this.#keptCount--;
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
