/**
 * The record that a step makes from the one before it.
 *
 * Most steps change nothing that the actor waits for. They take over the wake times, and so never read the timers, which
 * have left the processor's cache since the actor's last event.
 */
import type { StateValue } from "xstate";
import { liveRetries, nextWakeAtMs, storedWakeAtMs } from "../../../../machines/actors/progress.js";
import type { Stepped } from "../residents/activation.js";
import type { RecentEvents } from "./recent-events.js";
import type { ActorRecord } from "./record.js";
import { contentOf } from "../views.js";

export class Revision implements ActorRecord {
  readonly id: ActorRecord["id"];
  readonly incarnation: ActorRecord["incarnation"];
  readonly version: ActorRecord["version"];
  readonly revision: ActorRecord["revision"];
  readonly createdAtMs: ActorRecord["createdAtMs"];
  readonly updatedAtMs: ActorRecord["updatedAtMs"];
  readonly snapshot: ActorRecord["snapshot"];
  readonly isDone: ActorRecord["isDone"];
  readonly states: ActorRecord["states"];
  readonly tags: ActorRecord["tags"];
  readonly index: ActorRecord["index"];
  readonly timers: ActorRecord["timers"];
  readonly invocations: ActorRecord["invocations"];
  readonly pause: ActorRecord["pause"];
  readonly retries: ActorRecord["retries"];
  readonly parked: ActorRecord["parked"];
  readonly recent: ActorRecord["recent"];
  readonly handoffs: ActorRecord["handoffs"];
  /** Private, so that a spread, which changes other fields, leaves them behind. */
  readonly #nextWakeAtMs: number | null;
  readonly #storedWakeAtMs: number | null;
  readonly #value: StateValue;

  constructor(base: ActorRecord, stepped: Stepped, updatedAtMs: number, recent: RecentEvents, value: StateValue) {
    this.id = base.id;
    this.incarnation = base.incarnation;
    this.version = stepped.version;
    this.revision = base.revision + 1;
    this.createdAtMs = base.createdAtMs;
    this.updatedAtMs = updatedAtMs;
    this.snapshot = stepped.snapshot;
    this.isDone = stepped.isDone;
    this.states = stepped.states;
    this.tags = stepped.tags;
    this.index = stepped.index;
    this.timers = stepped.timers;
    this.invocations = stepped.invocations;
    this.pause = base.pause;
    this.retries = base.retries;
    this.parked = base.parked;
    this.recent = recent;
    this.handoffs = base.handoffs;
    this.#value = value;
    if (base.retries.length > 0) this.retries = liveRetries(this);
    const isSame = #nextWakeAtMs in base && waitsForSame(base, this);
    this.#nextWakeAtMs = isSame ? base.#nextWakeAtMs : nextWakeAtMs(this, null);
    this.#storedWakeAtMs = isSame ? base.#storedWakeAtMs : storedWakeAtMs(this, null);
  }

  /** The machine's state value, if possible without decoding the snapshot. */
  static stateOf(record: ActorRecord): StateValue {
    return #value in record ? record.#value : contentOf(record.snapshot).value;
  }

  /** As `nextWakeAtMs`. */
  static nextWakeOf(record: ActorRecord, doneMs: number | null): number | null {
    return #nextWakeAtMs in record && !record.isDone ? record.#nextWakeAtMs : nextWakeAtMs(record, doneMs);
  }

  /** As `storedWakeAtMs`. */
  static storedWakeOf(record: ActorRecord, doneMs: number | null): number | null {
    return #storedWakeAtMs in record && !record.isDone ? record.#storedWakeAtMs : storedWakeAtMs(record, doneMs);
  }
}

/** The pause, the hand-offs and the parked messages are those of the base in any case. */
function waitsForSame(base: ActorRecord, { isDone, timers, invocations, retries }: ActorRecord): boolean {
  return (
    isDone === base.isDone && timers === base.timers && invocations === base.invocations && retries === base.retries
  );
}
