/** One call under way over one link, and who waits for it. */
import type { Exposure, OpenCall } from "../../../machines/node/call-fate.js";
import { type CommandEventType, type CommandState, commandTable } from "../../../machines/node/command.js";
import { surface } from "../../base/mishaps.js";
import type { Origin } from "../protocol/messages.js";
import { type Call, type CallSink, type Outcome, refused, uncompleted } from "./call.js";

/** What a call says to whomever it goes. */
export interface CallContent extends Pick<Call, "name" | "input" | "meta"> {
  /** The id that this node's user gave it; null if this node made one, and absent if the call is only passed on. */
  readonly key?: string | null;
  /** Monotonic time at which it expires, milliseconds. */
  readonly deadlineAtMs: number;
  /** Monotonic time after which it is not sent: a relay must tell its caller so in time. @default its deadline */
  readonly sendUntilMs?: number;
  readonly idempotent: boolean;
  /** This node sends it again after `OVERLOADED`. Absent if the call is only passed on. */
  readonly waitsForRoom?: boolean;
  readonly minSyncVersion: number;
  /** With the caller's path from the root. Null: this node made the call, and none led to it. */
  readonly origin: Origin | null;
  /** It goes before others, and is taken when there is no room for them. */
  readonly urgent: boolean;
}

/** A call as its caller hands it to a link. */
export interface OutgoingCall {
  readonly id: string;
  /**
   * Path below the peer, or empty for the peer itself; set when it is handed to a link. Upward it is empty for whoever serves
   * the name, or the path of a node from the root.
   */
  target: string;
  readonly content: CallContent;
  readonly sink: CallSink;
  /** Other members of a pool can run it: it never waits for the next process of this link's path. */
  readonly isPooled?: boolean;
  /** Counts the call in the load of a pool's member or a confined child beyond its outcome, until the result is called. */
  readonly keepSlot?: (() => () => void) | undefined;
  /** Set once its caller has given up: who waits for the same call instead; null for nobody. */
  heir?: OutgoingCall | null | undefined;
}

/** What a call tells whenever it is written: how long somebody still waits. With no time left it does not begin any more. */
export function timeLeftMs({ content, heir }: Omit<OutgoingCall, "sink">, nowMs: number): number {
  if (heir === null) return 0;
  if (heir !== undefined) return timeLeftMs(heir, nowMs);
  return Math.max(0, Math.ceil(content.deadlineAtMs - nowMs));
}

export const EXPIRED = uncompleted("timedOut", "DEADLINE_EXCEEDED", "the deadline passed");
export const CANCELLED = uncompleted("cancelled", "CANCELLED", "cancelled by the caller");
export const CANCELLED_UNSENT = refused("CANCELLED", "cancelled before it was sent");

/** What nearly all transitions lead to. V8 finds what stands in the table under one name and another more slowly. */
const SENT = commandTable.queued["command.sent"] as CommandState;
const COMPLETED = commandTable.sent["command.completed"] as CommandState;

const EVENT_BY_STATUS: Readonly<Record<Outcome["status"], CommandEventType>> = {
  completed: "command.completed",
  failed: "command.failed",
  cancelled: "command.cancelled",
  timedOut: "command.expired",
  notStarted: "command.refused",
  unknown: "command.lost",
};

export class CallEntry implements OpenCall {
  call: OutgoingCall;
  /** Changed only by the transitions of `commandTable`. */
  state: CommandState = "queued";
  exposure: Exposure = "none";
  /** Executors of this link that have crashed with it in hand. */
  crashes = 0;
  /** One more than that while the latest executor has it, and has neither rejected it nor been stopped. */
  #crashesIfLost = 0;
  /** Who waits for it, when the same key was given several times at the same time; null for whoever gave it first. */
  #callers: OutgoingCall[] | null = null;

  constructor(call: OutgoingCall) {
    this.call = call;
  }

  get callers(): readonly OutgoingCall[] {
    return this.#callers ?? [this.call];
  }

  get isShared(): boolean {
    return this.#callers !== null && this.#callers.length > 1;
  }

  get isIdempotent(): boolean {
    return this.call.content.idempotent;
  }

  get isPooled(): boolean {
    return this.call.isPooled === true;
  }

  /** An event that the state does not allow is a bug. It changes nothing, and emits a warning that fails any test. */
  advance(event: CommandEventType): void {
    const next = commandTable[this.state][event];
    if (next === undefined) surface(new Error(`${event} of a call that is ${this.state}`), "an impossible transition");
    else this.state = next;
  }

  markSent(): void {
    if (this.state === "queued") this.state = SENT;
    else this.advance("command.sent");
    this.#crashesIfLost = this.crashes + 1;
  }

  /** The executor has not begun it, and will not. */
  markReturned(): void {
    this.advance("command.returned");
    this.excuse();
  }

  markAnswered(status: Outcome["status"]): void {
    // An answer can overtake the bookkeeping after a new session: it was sent all the same.
    if (this.state === "queued" || this.state === "waiting") this.advance("command.sent");
    if (this.state === "sent" && status === "completed") this.state = COMPLETED;
    else this.advance(EVENT_BY_STATUS[status]);
  }

  /** The end of the latest executor is no crash with this call. */
  excuse(): void {
    this.#crashesIfLost = this.crashes;
  }

  /** The latest executor is gone. That counts once, and only if it had the call. */
  countCrash(): void {
    this.crashes = this.#crashesIfLost;
  }

  join(call: OutgoingCall): void {
    this.#callers = [...this.callers, call];
  }

  /** One of several callers gets its outcome; the call goes on for the others. */
  part(call: OutgoingCall, outcome: Outcome): void {
    this.#callers = this.callers.filter((caller) => caller !== call);
    // What is sent says how much time is left to those who still wait.
    this.call = this.#callers[0] ?? this.call;
    if (call !== this.call) call.heir = this.call;
    call.sink.settle(outcome, call.id);
  }

  sent(): void {
    if (this.#callers === null) this.call.sink.sent?.();
    else for (const { sink } of this.#callers) sink.sent?.();
  }

  settle(outcome: Outcome): void {
    if (this.#callers === null) this.call.sink.settle(outcome, this.call.id);
    else for (const { sink, id } of this.#callers) sink.settle(outcome, id);
  }
}
