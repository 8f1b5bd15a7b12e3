/**
 * The clock of a `PlainActor`'s system. XState's own could not list its timers, and would fire thousands without a pause.
 * A timer is _overdue_ if its time has come, but it has yielded to the event loop.
 */
import type { AnyActor } from "xstate";
import { type Linked, LinkedList } from "../../machines/state/linked-list.js";
import { runDetached } from "../base/async-context.js";
import { LinkedSet } from "../base/linked-map.js";
import type { Clock, Timer } from "../base/time/clock.js";
import { setDelay } from "../base/time/manual-clock.js";
import { afterYield, mustYield } from "../base/time/yielding.js";
import { withType } from "./guards/untyped-events.js";

/** A delayed event that has not been delivered yet. */
export interface PendingTimer {
  /** The event's type. For an `after` it is the `event` of the transition in the machine's chart. */
  readonly event: string;
  /** Milliseconds since 1970, by the node's clock. */
  readonly dueAtMs: number;
}

interface TimerEntry extends PendingTimer, Linked<TimerEntry> {
  /** Null once it has fired or was cleared. */
  timer: Timer | null;
}

export class ActorTimers {
  /** The type of the event that XState is scheduling. */
  #scheduling = "";
  readonly #clock: Clock;
  /** A list takes less memory than a set. */
  readonly #entries = new LinkedList<TimerEntry>();
  /** Oldest first. Never empty. */
  #overdue: LinkedSet<() => void> | null = null;
  /** The timers that have come due since `hold`, oldest first; null unless they are held. */
  #held: (() => void)[] | null = null;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `setTimeout` is given only a callback, so the type of its event comes from the system's scheduler. */
  noteEventsOf(scheduler: AnyActor["system"]["scheduler"]): void {
    // oxlint-disable-next-line typescript/unbound-method -- it uses no `this`, and binding it takes memory
    const { schedule } = scheduler;
    scheduler.schedule = (source, target, event, delayMs, id) => {
      this.#scheduling = withType(event).type;
      schedule(source, target, event, delayMs, id);
    };
  }

  /** Earliest first. */
  get pending(): PendingTimer[] {
    const timers = this.#entries.toArray().map(({ event, dueAtMs }) => ({ event, dueAtMs }));
    return timers.toSorted((one, other) => one.dueAtMs - other.dueAtMs);
  }

  setTimeout(callback: () => void, givenMs: number): TimerEntry {
    const delayMs = givenMs > 0 ? Math.min(Math.ceil(givenMs), Number.MAX_SAFE_INTEGER / 2) : 0;
    const dueAtMs = Math.floor(this.#clock.wallNow() + delayMs);
    const entry: TimerEntry = { event: this.#scheduling, dueAtMs, timer: null, previous: null, next: null };
    entry.timer = setDelay(this.#clock, this.#fireInTurn.bind(this, entry, callback), delayMs);
    this.#entries.add(entry);
    if (this.#isClosed) this.clearTimeout(entry);
    return entry;
  }

  clearTimeout(entry: TimerEntry): void {
    if (entry.timer === null) return;
    this.#clock.clearTimeout(entry.timer);
    this.#unlink(entry);
  }

  /** Call this before an event from outside, which must not overtake a timer. */
  fireOverdue(): void {
    while (this.#overdue !== null) this.#fireNextOverdue();
  }

  get hasOverdue(): boolean {
    return this.#overdue !== null;
  }

  /** No timer fires until `release`, except those that are overdue. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held;
    if (held === null) return;
    this.#held = null;
    for (const fire of held) this.#clock.defer(fire);
  }

  /** Clears all timers, and any later one. */
  close(): void {
    this.#isClosed = true;
    while (this.#entries.last !== null) this.clearTimeout(this.#entries.last);
  }

  /** Thousands of machines may have a timer for the same moment. */
  #fireInTurn(entry: TimerEntry, callback: () => void): void {
    if (this.#held !== null) return void this.#held.push(() => this.#fireInTurn(entry, callback));
    if (this.#overdue === null && !mustYield(this.#clock)) return this.#fire(entry, callback);
    const overdue = (this.#overdue ??= new LinkedSet());
    overdue.add(() => this.#fire(entry, callback));
    afterYield("event", () => this.#fireNextOverdue());
  }

  #fireNextOverdue(): void {
    const fire = this.#overdue?.first;
    if (fire === undefined) return;
    this.#overdue?.delete(fire);
    if (this.#overdue?.size === 0) this.#overdue = null;
    fire();
  }

  #fire(entry: TimerEntry, callback: () => void): void {
    const isCancelled = entry.timer === null;
    if (isCancelled) return;
    this.#unlink(entry);
    // Otherwise a machine that polls would stay in the trace of one event for ever.
    runDetached(callback);
  }

  #unlink(entry: TimerEntry): void {
    this.#entries.delete(entry);
    entry.timer = null;
  }
}
