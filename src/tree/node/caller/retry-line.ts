/**
 * The calls that wait to be sent to one target again. After each pause the line offers them, oldest first. If it offered
 * all of a long line to a full target, the rejections would take more time than the calls.
 *
 * Calls of one _kind_ need the same room at the target. A _lane_ holds the calls of one kind that have found no room.
 *
 * RTL1. A release offers a lane only up to its first call that finds no room. Other kinds go on, and may find theirs.
 * RTL2. Calls are offered in the order in which they joined the line, whatever their kind.
 * RTL3. A call that needs its own answer is offered once before it stands in a lane.
 */
import { Heap } from "../../../../machines/state/heap.js";
import { LinkedMap } from "../../../base/linked-map.js";
import type { Clock } from "../../../base/time/clock.js";
import type { Outcome } from "../../calls/call.js";
import { Deadlines, type DeadlinesPort } from "../../calls/deadlines.js";
import type { NodeCore } from "../core/core.js";

/** A call that waits: it is sent again, or answered if its time is over. */
export interface Waiting {
  readonly deadlineAtMs: number;
  readonly kind: string;
  /** The rejection of another call of its kind does not show that this one would have to wait too. */
  readonly needsOwnAnswer: boolean;
  /** Its target was full, and it waits for room. */
  readonly lacksRoom: boolean;
  /** Why it waits. */
  refusal: Outcome | null;
  /** A call that is rejected at once is added to the line again before this returns. */
  goOn(): void;
}

interface Place {
  readonly call: Waiting;
  /** Ascends through all lanes. */
  readonly number: number;
}

type Lane = LinkedMap<Waiting, Place>;

export class RetryLine implements DeadlinesPort<Waiting> {
  readonly #core: NodeCore;
  readonly #emptied: () => void;
  /** By kind. None is empty. */
  readonly #lanes = new Map<string, Lane>();
  #inLanes = 0;
  #places = 0;
  /** The calls that have joined since the last release began. They stand behind those in the lanes. */
  #joined = new Set<Waiting>();
  /** The calls that had joined when the current release began; null between releases. */
  #releasing: Set<Waiting> | null = null;
  readonly #deadlines: Deadlines<Waiting> = new Deadlines(this);
  #cancelPause: (() => void) | null = null;

  constructor(core: NodeCore, emptied: () => void) {
    this.#core = core;
    this.#emptied = emptied;
  }

  get clock(): Clock {
    return this.#core.options.clock;
  }

  get size(): number {
    return this.#inLanes + this.#joined.size;
  }

  /** False during a release, until a call is rejected. */
  get isPaused(): boolean {
    return this.#cancelPause !== null;
  }

  /** Begins a pause of `delayMs`, unless the line is paused already. */
  add(call: Waiting, delayMs: number): void {
    this.#joined.add(call);
    this.#deadlines.cover(call, call.deadlineAtMs);
    this.#cancelPause ??= this.#core.wait(() => this.release(), Math.max(1, delayMs));
  }

  delete(call: Waiting): void {
    this.#releasing?.delete(call);
    this.#joined.delete(call);
    this.#leaveLane(call, call.kind);
    this.#endIfEmpty();
  }

  /** Ends the pause, and offers the calls. */
  release(): void {
    if (this.#releasing !== null) return;
    this.#endPause();
    const joined = this.#joined;
    this.#releasing = joined;
    this.#joined = new Set();
    try {
      this.#offerLanes();
      for (const call of joined) this.#offerJoined(call);
    } finally {
      this.#releasing = null;
    }
    this.#endIfEmpty();
  }

  *pendingIds(): Iterable<Waiting> {
    for (const lane of this.#lanes.values()) for (const { call } of lane) yield call;
    yield* this.#joined;
  }

  dueAtMs(call: Waiting): number {
    const isWaiting = this.#joined.has(call) || this.#lanes.get(call.kind)?.has(call) === true;
    return isWaiting ? call.deadlineAtMs : Infinity;
  }

  expire(call: Waiting): void {
    this.delete(call);
    call.goOn();
  }

  #offerLanes(): void {
    const heads = new Heap<Place>((one, other) => one.number < other.number); // RTL2
    for (const lane of this.#lanes.values()) heads.add(lane.first as Place);
    while (heads.first !== undefined) {
      const { call } = heads.take() as Place;
      const { kind } = call;
      if (this.#findsNoRoom(call)) continue; // RTL1
      this.#leaveLane(call, kind);
      const next = this.#lanes.get(kind)?.first;
      if (next !== undefined) heads.add(next);
    }
  }

  /** Each lane that is left has found no room in this release. */
  #offerJoined(call: Waiting): void {
    const ahead = this.#lanes.size === 0 ? undefined : this.#lanes.get(call.kind)?.first?.call;
    if (ahead !== undefined && !call.needsOwnAnswer) call.refusal = ahead.refusal;
    else if (!this.#findsNoRoom(call)) return; // RTL3
    this.#enterLane(call);
  }

  /** Offers a call. If it finds no room, it is to keep its place, and not to stand at the end where it has just joined. */
  #findsNoRoom(call: Waiting): boolean {
    call.goOn();
    return call.lacksRoom && this.#joined.delete(call);
  }

  #enterLane(call: Waiting): void {
    const { kind } = call;
    const lane: Lane = this.#lanes.get(kind) ?? new LinkedMap();
    this.#lanes.set(kind, lane);
    lane.set(call, { call, number: this.#places++ });
    this.#inLanes++;
  }

  #leaveLane(call: Waiting, kind: string): void {
    const lane = this.#lanes.get(kind);
    if (lane?.delete(call) !== true) return;
    this.#inLanes--;
    if (lane.size === 0) this.#lanes.delete(kind);
  }

  #endPause(): void {
    this.#cancelPause?.();
    this.#cancelPause = null;
  }

  #endIfEmpty(): void {
    if (this.size > 0 || this.#releasing !== null) return;
    this.#endPause();
    this.#deadlines.stop();
    this.#emptied();
  }
}
