/**
 * Expires the calls of one table. Call `cover` whenever a call is added, or its time moves closer. An ended call needs
 * no notice.
 *
 * Most calls are answered long before their deadline, and pay only for one shared alarm. When that alarm rings, the
 * calls are put into a heap, so that further timeouts visit only the calls that are due. The heap is dropped once it has
 * taken as many new calls as it began with. So each scan is spread over that many calls, and ended calls do not pile up.
 */
import { Heap } from "../../../machines/state/heap.js";
import { Alarm, type AlarmPort } from "../../base/time/alarm.js";
import type { Clock } from "../../base/time/clock.js";

export interface DeadlinesPort<Id = string> {
  readonly clock: Clock;
  pendingIds(): Iterable<Id>;
  /** Returns Infinity for a call that has ended. */
  dueAtMs(id: Id): number;
  /** Ends the call, or answers those of its callers that are due. */
  expire(id: Id, nowMs: number): void;
}

interface Due<Id> {
  readonly id: Id;
  readonly atMs: number;
  /** Calls that are due together expire in the order of their arrival. */
  readonly order: number;
}

export class Deadlines<Id = string> implements AlarmPort {
  readonly #port: DeadlinesPort<Id>;
  readonly #alarm = new Alarm(this);
  #heap: Heap<Due<Id>> | null = null;
  #added = 0;
  #addedMax = 0;

  constructor(port: DeadlinesPort<Id>) {
    this.#port = port;
  }

  get clock(): Clock {
    return this.#port.clock;
  }

  cover(id: Id, atMs: number): void {
    this.#alarm.coverUntil(atMs);
    if (this.#heap === null) return;
    if (this.#added < this.#addedMax) this.#heap.add({ id, atMs, order: this.#added++ });
    else this.#heap = null;
  }

  stop(): void {
    this.#alarm.stop();
    this.#heap = null;
  }

  wake(nowMs: number): number {
    this.#heap ??= this.#scan();
    const heap = this.#heap;
    for (let due = heap.first; due !== undefined; due = heap.first) {
      const atMs = this.#port.dueAtMs(due.id);
      if (due.atMs > nowMs && atMs !== Infinity) return due.atMs;
      heap.take();
      if (atMs <= nowMs) this.#port.expire(due.id, nowMs);
      const nextMs = this.#port.dueAtMs(due.id);
      if (nextMs !== Infinity) heap.add({ ...due, atMs: nextMs });
    }
    this.#heap = null;
    return Infinity;
  }

  #scan(): Heap<Due<Id>> {
    const heap = new Heap<Due<Id>>(isEarlier);
    this.#added = 0;
    for (const id of this.#port.pendingIds()) heap.add({ id, atMs: this.#port.dueAtMs(id), order: this.#added++ });
    this.#addedMax = 2 * this.#added;
    return heap;
  }
}

function isEarlier(one: Due<unknown>, other: Due<unknown>): boolean {
  return one.atMs === other.atMs ? one.order < other.order : one.atMs < other.atMs;
}
