/** What users of live actors could have observed in a run. The rules read nothing else. Times are virtual milliseconds. */
import type { LiveEnd } from "../../../../src/app.js";
import type { BrokenRule } from "../../../simulation/seed-worker.js";

/**
 * The promises of live actors and of rooms. `conditions.ts` says when a time is calm. The rules of rooms accept three limits:
 *
 * - A broadcast may be lost without a gap if it was made during a fault, and its replica ended before the next calm second.
 * - In a feed's first 300 ms, before it has a direct route, a kill of the root may delay a broadcast.
 * - While a replica knows two starts of an id, their wall clocks may decide which one it lists.
 */
export type Invariant =
  /**
   * Only a newer start replaces an actor, unless the two are within one message's delay. After a calm second, only one
   * runs.
   */
  | "newest-wins"
  /**
   * No call, list or watch reports a healthy actor as gone, even while the root changes. Calm calls succeed within a
   * second.
   */
  | "found"
  /** Starts, timers and calls within one replica go on during any fault. No actor or replica ends without a reason. */
  | "outage"
  /** An actor ends with its replica's stop. When it is calm again, calls and watches say that it is gone. */
  | "gone"
  /** Events are applied at most once and in their caller's order, and each answer or `notStarted` is true. */
  | "at-most-once"
  /** A crash is logged with its stack, stops the invocations, and ends or restarts only that actor. */
  | "contained-crash"
  /** Messages of `sendToActor` arrive once and in order. A graceful stop of their replica loses none. */
  | "messages"
  /** A member gets a broadcast at most once, in the order of the sending replica. */
  | "room-order"
  /**
   * A broadcast arrives within a second, also during a stop or a third replica's kill. After other faults it arrives,
   * or a gap does before the sender's next one.
   */
  | "room-reach"
  /** A kill gives each member a gap. Calm times and orderly stops give none, unless the member's queue was full. */
  | "room-gap"
  /** Only members get broadcasts and gaps, `except` holds, and an ended actor cannot join. */
  | "room-members"
  /**
   * An id is listed once, by its newest start: at once in its replica, and after a calm second elsewhere. An outage
   * removes no member.
   */
  | "room-presence"
  /** A watch yields true differences at most ten times a second, and ends with its signal or its replica. */
  | "room-watch"
  /** A replica's first calls wait at most three seconds, and later calls do not wait. */
  | "room-calls"
  /** No exception or promise rejection goes unhandled. */
  | "no-uncaught";

export interface Setup {
  readonly failoverMs: number;
  readonly restart: "temporary" | "transient";
  readonly ids: readonly string[];
  readonly hasDurable: boolean;
  /** The bandwidth of each replica in each direction. Unlimited if absent. */
  readonly linkBytesPerMs?: number;
}

/** One start of an id. A time is infinite if it never came. */
export interface Start {
  readonly number: number;
  readonly id: string;
  readonly replica: string;
  readonly calledMs: number;
  /** Its replica's wall clock at the call. */
  readonly wallMs: number;
  resolvedMs: number;
  stopCalledMs: number;
  endedMs: number;
  end: LiveEnd | "killed" | null;
  /** How many of its invocations run. */
  invocations: number;
  readonly bootsMs: number[];
  readonly crashesMs: number[];
  readonly states: { readonly atMs: number; readonly value: string }[];
  readonly applied: number[];
  readonly timers: { readonly dueMs: number; firedMs: number }[];
  /** What it has passed to `sendToActor`. */
  readonly notes: number[];
}

export interface Row {
  readonly id: string;
  readonly replica: string;
  readonly value: unknown;
}

export type Answer =
  | { readonly type: "view"; readonly start: number }
  | { readonly type: "null" }
  | { readonly type: "rows"; readonly rows: readonly Row[] }
  | { readonly type: "total"; readonly total: number }
  | { readonly type: "error"; readonly code: string; readonly outcome: unknown };

/** The `timeoutMs` of an impatient call. A change of the root may take longer. */
export const SHORT_WAIT_MS = 1_500;

export interface Call {
  /** Also names its event. */
  readonly number: number;
  readonly verb: "here" | "send" | "crash" | "get" | "until" | "list" | "count";
  /** Empty for `list` and `count`. */
  readonly id: string;
  readonly replica: string;
  readonly calledMs: number;
  answeredMs: number;
  answer: Answer | null;
}

export interface Watch {
  readonly id: string;
  readonly replica: string;
  readonly calledMs: number;
  readonly yields: { readonly atMs: number; readonly start: number | null }[];
}

export interface Fault {
  readonly kind: "kill" | "stop" | "pause" | "disconnect" | "isolate" | "hold" | "cut" | "loss" | "outage" | "burst";
  /** The replicas that it freezes, ends, or keeps from reaching others. */
  readonly replicas: readonly string[];
  readonly fromMs: number;
  toMs: number;
  /** Whether one of them was the root at some time. */
  hitsRoot: boolean;
}

export class History {
  readonly setup: Setup;
  readonly now: () => number;
  readonly journal: string[] = [];
  readonly broken: BrokenRule[] = [];
  readonly starts: Start[] = [];
  readonly calls: Call[] = [];
  readonly watches: Watch[] = [];
  readonly faults: Fault[] = [];
  /** The ids of the crashes that were logged with a stack. */
  readonly loggedCrashes: string[] = [];
  /** What the durable actor has received in the end. */
  notes: readonly number[] = [];
  #numbers = 0;

  constructor(setup: Setup, now: () => number) {
    this.setup = setup;
    this.now = now;
  }

  nextNumber(): number {
    return ++this.#numbers;
  }

  note(text: string): void {
    this.journal.push(`${this.now().toFixed(1)} ms: ${text}`);
  }

  breaks(invariant: Invariant, what: string): void {
    this.note(`BROKEN ${invariant}: ${what}`);
    this.broken.push({ invariant, what, atMs: this.now() });
  }

  ended(start: Start, end: LiveEnd | "killed"): void {
    if (start.end !== null) return;
    start.end = end;
    start.endedMs = this.now();
    this.note(`${nameOf(start)} has ended: ${end}`);
  }
}

export function nameOf({ number, id, replica }: Start): string {
  return `start ${number} of ${id} in ${replica}`;
}

export function describe({ number, verb, id, replica, calledMs, answer }: Call): string {
  return `${verb} ${number} of ${id || "all"} from ${replica} at ${calledMs.toFixed(1)} ms gave ${JSON.stringify(answer)}`;
}
