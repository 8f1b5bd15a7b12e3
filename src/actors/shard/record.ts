/** All that is stored of one actor, as an immutable value, and its encoding as a row. */
import type { StateValue } from "xstate";
import { type Progress, type Retry, storedWakeAtMs } from "../../../machines/actors/progress.js";
import { decodePayload, encodePayload } from "../../protocol/payload.js";
import { type Pending, pendingOf } from "../../statechart/durable-persist.js";
import { decodeSnapshot } from "../../statechart/snapshot-codec.js";
import { SNAPSHOT_FORMAT } from "../../statechart/stored-snapshot.js";
import type { ActorPause, StepSource } from "../kind/views.js";
import type { ActorStatus, ActorSummary, StoredActor } from "../state/state.js";

/** The version of the row's layout, and the format of the snapshot in it. */
export const ROW_FORMAT = `1:${SNAPSHOT_FORMAT}`;

export type Recent = readonly [type: string, source: StepSource, atMs: number, value: StateValue];

export interface Pause extends ActorPause {
  /** That of the retry that was given up. */
  readonly serial: number;
}

type Summary = Pick<ActorSummary, "id" | "version" | "revision" | "states" | "tags" | "index" | "createdAtMs">;

export interface ActorRecord extends Summary, Pending, Omit<Progress, keyof Pending> {
  /** Random. It tells the actor from an earlier one with the same id. */
  readonly incarnation: string;
  readonly snapshot: Uint8Array;
  readonly pause: Pause | null;
  /** Encoded messages that have arrived and are not yet applied. */
  readonly parked: readonly Uint8Array[];
  readonly recent: readonly Recent[];
}

type Layout = [
  incarnation: string,
  snapshot: Uint8Array,
  pause: Pause | null,
  retries: readonly Retry[],
  parked: readonly Uint8Array[],
  recent: readonly Recent[],
];

export function statusOf({ isDone, pause }: ActorRecord): ActorStatus {
  return isDone ? "done" : pause === null ? "active" : "paused";
}

export function toRow(record: ActorRecord, doneMs: number | null): StoredActor {
  const { incarnation, snapshot, pause, retries, parked, recent } = record;
  const layout: Layout = [incarnation, snapshot, pause, retries, parked, recent];
  return {
    id: record.id,
    status: statusOf(record),
    version: record.version,
    revision: record.revision,
    states: record.states,
    tags: record.tags,
    index: record.index,
    note: pause?.reason ?? null,
    wakeAtMs: storedWakeAtMs(record, doneMs),
    expiresAtMs: null,
    createdAtMs: record.createdAtMs,
    updatedAtMs: record.updatedAtMs,
    format: ROW_FORMAT,
    // A copy: the encoder's result is a view of a larger buffer, which a row in memory would keep alive.
    snapshot: new Uint8Array(encodePayload(layout, "the actor")),
  };
}

/** Reads a row of `ROW_FORMAT`. Damaged bytes are kept as the snapshot, so that the actor is paused when it is loaded. */
export function fromRow(row: StoredActor): ActorRecord {
  const [incarnation, snapshot, pause, retries, parked, recent] = layoutOf(row.snapshot);
  const { timers, invocations } = pendingIn(snapshot);
  return {
    id: row.id,
    incarnation,
    version: row.version,
    revision: row.revision,
    createdAtMs: row.createdAtMs,
    updatedAtMs: row.updatedAtMs,
    snapshot,
    isDone: row.status === "done",
    states: row.states,
    tags: row.tags,
    index: row.index,
    timers,
    invocations,
    pause,
    retries,
    parked,
    recent,
  };
}

function layoutOf(bytes: Uint8Array): Layout {
  try {
    const layout = decodePayload(bytes, "the actor") as Layout;
    if (layout.length === 6 && layout.slice(3).every(Array.isArray)) return layout;
  } catch {
    // Handled below.
  }
  return ["", bytes, null, [], [], []];
}

function pendingIn(snapshot: Uint8Array): Pending {
  try {
    return pendingOf(decodeSnapshot(snapshot).root);
  } catch {
    return { timers: [], invocations: [] };
  }
}

/** The idempotency key of an invocation. It is short and has only ASCII characters, so that any API accepts it. */
export function invocationKey(kind: string, { incarnation }: ActorRecord, serial: number): string {
  return `${kind}-${incarnation}-${serial}`;
}
