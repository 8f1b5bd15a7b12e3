/**
 * How a shard is laid out in the tables of a log. The memory engine uses the same layout. This is a stored format: a
 * change needs a new `FORMAT`.
 *
 * Free text is stored as JSON, which can hold every string and takes less memory than arrays and objects.
 */
import type { ActorKey, ActorStatus, ActorSummary, DeadLetter, QueueName, StoredActor } from "../state.js";

/** Actor id to `ActorEntry`. */
export const ACTORS = "actors";
/** `keyName` to the time of expiry. */
export const KEYS = "keys";
/** Name to number. */
export const COUNTERS = "counters";
/** The names of the outbox queues that have messages. */
export const OUTBOX_QUEUES = "outboxQueues";
/** Key to `DeadLetterEntry`. */
export const DEAD_LETTERS = "deadLetters";

/** The table of one queue maps sequence numbers to data, in ascending order. */
export function queueTable({ box, queue }: QueueName): string {
  return `${box}/${queue}`;
}

export function keyName({ id, key }: ActorKey): string {
  return `${id}\0${key}`;
}

export type ActorEntry = readonly [
  wakeAtMs: number | null,
  expiresAtMs: number | null,
  details: string,
  snapshot: Uint8Array,
];

type Details = readonly [
  format: string,
  status: ActorStatus,
  version: string,
  revision: number,
  states: readonly string[],
  tags: readonly string[],
  index: ActorSummary["index"],
  note: string | null,
  createdAtMs: number,
  updatedAtMs: number,
];

export function toActorEntry(actor: StoredActor): ActorEntry {
  const { format, status, version, revision, states, tags, index, note, createdAtMs, updatedAtMs } = actor;
  const details: Details = [format, status, version, revision, states, tags, index, note, createdAtMs, updatedAtMs];
  // A copy: the snapshot may be a view of a larger buffer, which an entry in memory would keep alive.
  return [actor.wakeAtMs, actor.expiresAtMs, JSON.stringify(details), new Uint8Array(actor.snapshot)];
}

export function fromActorEntry(id: string, [wakeAtMs, expiresAtMs, details, snapshot]: ActorEntry): StoredActor {
  const [format, status, version, revision, states, tags, index, note, createdAtMs, updatedAtMs] = JSON.parse(
    details,
  ) as Details;
  return {
    id,
    status,
    version,
    revision,
    states,
    tags,
    index,
    note,
    wakeAtMs,
    expiresAtMs,
    createdAtMs,
    updatedAtMs,
    format,
    snapshot,
  };
}

export type DeadLetterEntry = readonly [atMs: number, expiresAtMs: number, details: string, data: Uint8Array];

export function toDeadLetterEntry({ id, reason, data, atMs, expiresAtMs }: DeadLetter): DeadLetterEntry {
  return [atMs, expiresAtMs, JSON.stringify([id, reason]), data];
}

export function fromDeadLetterEntry(key: string, [atMs, expiresAtMs, details, data]: DeadLetterEntry): DeadLetter {
  const [id, reason] = JSON.parse(details) as readonly [string, string];
  return { key, id, reason, data, atMs, expiresAtMs };
}
