/**
 * Encodes the commits of several shards as the arguments of `actors_write`.
 *
 * Claims, actors and keys travel as binary arrays with one row each: their texts in one array, their numbers in another.
 * The rarer parts travel as JSON with one-letter names, where `s` is the shard. Their bytes share one argument, and a
 * row has the offset `o` (from 1) and the length `l` of its part.
 */
import { BinaryArray } from "../../../base/postgres/binary-array.js";
import type { Commit, StoredActor } from "../state.js";
import { toJson, toJsonList, toText, toTime } from "./encoding.js";

export interface ShardCommit {
  readonly claim: { readonly shard: number; readonly token: number };
  readonly changes: Commit;
}

type Rest = { [Part in Exclude<keyof Commit, "actors" | "keys" | "freedKeys" | "history">]?: object[] };

/** A number with its length, or an average text of an actor's row. */
const CELL_BYTES = 12;
/** Enough for two UUIDs. */
const KEY_ROW_BYTES = 80;

export class GroupRows {
  readonly #claims = new BinaryArray("bigint", 2);
  readonly #texts: BinaryArray;
  readonly #numbers: BinaryArray;
  readonly #snapshots: BinaryArray;
  readonly #keyTexts: BinaryArray;
  readonly #keyNumbers: BinaryArray;
  readonly #rest: Rest = {};
  readonly #bytes: Uint8Array[] = [];
  #offset = 1;
  /** Those of the last actor. Actors in one state share the list. */
  #states: readonly string[] | null = null;
  #statesJson = "";

  constructor(group: readonly ShardCommit[]) {
    let [actors, keys, snapshotBytes] = [0, 0, 0];
    for (const { changes } of group) {
      actors += changes.actors?.length ?? 0;
      keys += changes.keys?.length ?? 0;
      for (const { snapshot } of changes.actors ?? []) snapshotBytes += snapshot.length + CELL_BYTES;
    }
    this.#texts = new BinaryArray("text", 8, 8 * CELL_BYTES * actors);
    this.#numbers = new BinaryArray("bigint", 6, 6 * CELL_BYTES * actors);
    this.#snapshots = new BinaryArray("bytea", null, snapshotBytes);
    this.#keyTexts = new BinaryArray("text", 2, KEY_ROW_BYTES * keys);
    this.#keyNumbers = new BinaryArray("bigint", 2, 2 * CELL_BYTES * keys);
    for (const commit of group) this.#add(commit);
  }

  toArguments(): unknown[] {
    const arrays = [this.#claims, this.#texts, this.#numbers, this.#snapshots, this.#keyTexts, this.#keyNumbers];
    const rest = Object.keys(this.#rest).length === 0 ? [null, null] : [toJson(this.#rest), Buffer.concat(this.#bytes)];
    return [...arrays.map((array) => array.take()), ...rest];
  }

  #add({ claim: { shard, token }, changes }: ShardCommit): void {
    const { actors = [], keys = [] } = changes;
    this.#claims.bigint(shard).bigint(token);
    for (const actor of actors) this.#addActor(shard, actor);
    for (const { id, key, expiresAtMs } of keys) {
      this.#keyTexts.text(toText(id)).text(toText(key));
      this.#keyNumbers.bigint(shard).bigint(toTime(expiresAtMs));
    }
    this.#addRest(shard, changes);
  }

  #addActor(shard: number, actor: StoredActor): void {
    const { index, note, wakeAtMs, expiresAtMs } = actor;
    if (actor.states !== this.#states) this.#statesJson = toJson((this.#states = actor.states));
    this.#texts
      .text(toText(actor.id))
      .text(actor.status)
      .text(toText(actor.version))
      .text(this.#statesJson)
      .text(toJsonList(actor.tags))
      .text(Object.keys(index).length === 0 ? null : toJson(index))
      .text(note === null ? null : toText(note))
      .text(toText(actor.format));
    this.#numbers
      .bigint(shard)
      .bigint(actor.revision)
      .bigint(wakeAtMs === null ? null : toTime(wakeAtMs))
      .bigint(expiresAtMs === null ? null : toTime(expiresAtMs))
      .bigint(toTime(actor.createdAtMs))
      .bigint(toTime(actor.updatedAtMs));
    this.#snapshots.bytea(actor.snapshot);
  }

  #addRest(
    s: number,
    { deletions = [], messages = [], trims = [], counters = NO_COUNTERS, deadLetters = [] }: Commit,
  ): void {
    const rest = this.#rest;
    for (const id of deletions) (rest.deletions ??= []).push({ s, i: id });
    for (const { box, queue, through } of trims) (rest.trims ??= []).push({ s, b: box, q: queue, n: through });
    for (const [name, value] of counters) (rest.counters ??= []).push({ s, k: name, n: value });
    for (const { box, queue, sequence, data } of messages)
      (rest.messages ??= []).push({ s, b: box, q: queue, n: sequence, o: this.#place(data), l: data.length });
    for (const { key, id, reason, atMs, expiresAtMs, data } of deadLetters) {
      const times = { a: toTime(atMs), e: toTime(expiresAtMs) };
      (rest.deadLetters ??= []).push({ s, k: key, i: id, r: reason, ...times, o: this.#place(data), l: data.length });
    }
  }

  #place(bytes: Uint8Array): number {
    this.#bytes.push(bytes);
    this.#offset += bytes.length;
    return this.#offset - bytes.length;
  }
}

const NO_COUNTERS: ReadonlyMap<string, number> = new Map();
