/** A claimed shard whose state is a set of tables in memory. The memory engine and the log engine both use it. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import { TermOverError } from "../../../base/errors.js";
import type { Decided } from "../../../log/decisions.js";
import { textOf } from "../../../base/mishaps.js";
import { compareWakeTimes } from "../names.js";
import type {
  ActorKey,
  Commit,
  CommitOutcome,
  ExpireOutcome,
  Loaded,
  MessageQuery,
  ShardHistory,
  ShardStore,
  StoredActor,
  StoredMessage,
  WakeQuery,
  WakeTime,
  WriteFailure,
} from "../state.js";
import {
  type ActorEntry,
  ACTORS,
  COUNTERS,
  fromActorEntry,
  keyName,
  KEYS,
  OUTBOX_QUEUES,
  queueTable,
} from "./layout.js";
import { Smallest } from "./smallest.js";
import { HistorySweep, readEntries, readIncarnations } from "./table-history.js";
import { decideCommit, ExpirySweep } from "./writes.js";

/** The right to write a shard's tables. */
export interface TableClaim {
  readonly token: number;
  readonly ended: Promise<void>;
  /** @throws TermOverError once the claim has ended */
  tables(): Tables;
  /** As `Term.decide`. */
  decide<Result>(decide: (tables: Tables) => Decided<Result>): Promise<Result>;
  release(): Promise<void>;
}

/** The queues of an outbox share their numbers, so each has gaps. */
const GAP_MAX = 64;

export class TableShard implements ShardStore {
  readonly shard: number;
  readonly token: number;
  readonly ended: Promise<void>;
  readonly counters: ReadonlyMap<string, number>;
  readonly outboxQueues: readonly string[];
  readonly history: ShardHistory;
  readonly #claim: TableClaim;
  readonly #sweep = new ExpirySweep();

  constructor(shard: number, claim: TableClaim) {
    this.shard = shard;
    this.token = claim.token;
    this.ended = claim.ended;
    this.#claim = claim;
    this.counters = new Map(claim.tables().entries(COUNTERS) as Iterable<readonly [string, number]>);
    this.outboxQueues = Array.from(claim.tables().entries(OUTBOX_QUEUES), ([queue]) => queue);
    this.history = historyOf(claim);
  }

  async load(ids: readonly string[], keys: readonly ActorKey[] = []): Promise<Loaded> {
    const tables = this.#claim.tables();
    const actors = new Map<string, StoredActor>();
    for (const id of ids) {
      const entry = tables.get(ACTORS, id) as ActorEntry | undefined;
      if (entry !== undefined) actors.set(id, fromActorEntry(id, entry));
    }
    const stored = keys.filter((key) => tables.get(KEYS, keyName(key)) !== undefined);
    return { actors, keys: stored.map(({ id, key }) => ({ id, key })) };
  }

  commit(changes: Commit): Promise<CommitOutcome> {
    return this.#claim.decide((tables) => decideCommit(tables, changes)).catch(failureOf);
  }

  expire(nowMs: number): Promise<ExpireOutcome> {
    return this.#claim.decide((tables) => this.#sweep.decide(tables, nowMs)).catch(failureOf);
  }

  async wakeTimes({ untilMs, after, limit }: WakeQuery): Promise<readonly WakeTime[]> {
    const earliest = new Smallest(limit, compareWakeTimes);
    for (const [id, entry] of this.#claim.tables().entries(ACTORS)) {
      const wakeAtMs = (entry as ActorEntry)[0];
      if (wakeAtMs === null || wakeAtMs > untilMs) continue;
      const wake = { id, wakeAtMs };
      if (after === undefined || compareWakeTimes(wake, after) > 0) earliest.add(wake);
    }
    return earliest.sorted();
  }

  async messages({
    box,
    queue,
    after = 0,
    limit,
    bytesMax = Infinity,
  }: MessageQuery): Promise<readonly StoredMessage[]> {
    const messages: StoredMessage[] = [];
    let bytes = 0;
    for (const [sequence, data] of messagesAfter(this.#claim.tables(), queueTable({ box, queue }), after)) {
      bytes += data.length;
      if (messages.length >= limit || (messages.length > 0 && bytes > bytesMax)) break;
      messages.push({ box, queue, sequence, data });
    }
    return messages;
  }

  release(): Promise<void> {
    return this.#claim.release();
  }
}

function historyOf(claim: TableClaim): ShardHistory {
  const sweep = new HistorySweep();
  return {
    incarnations: async (id, limit) => readIncarnations(claim.tables(), id, limit),
    entries: async (query) => readEntries(claim.tables(), query),
    expire: (untilMs) => claim.decide((tables) => sweep.decide(tables, untilMs)).catch(failureOf),
  };
}

/** A table can be walked only from its start. So the next numbers are looked up, and only a wide gap costs a walk. */
function* messagesAfter(tables: Tables, table: string, after: number): Iterable<readonly [number, Uint8Array]> {
  let last = after;
  for (let gap = 1; gap <= GAP_MAX; gap++) {
    const data = tables.get(table, String(last + gap));
    if (data === undefined) continue;
    last += gap;
    gap = 0;
    yield [last, data as Uint8Array];
  }
  for (const [key, data] of tables.entries(table)) if (Number(key) > last) yield [Number(key), data as Uint8Array];
}

function failureOf(thrown: unknown): WriteFailure {
  if (!(thrown instanceof TermOverError))
    return { status: "failed", error: thrown instanceof Error ? thrown : new Error(textOf(thrown)) };
  return thrown.status === "notStarted" ? { status: "fenced" } : { status: "unknown", error: thrown };
}
