/** A kind whose shards are tables in memory. Its queries scan them. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import { assertShard, compareIds } from "../names.js";
import type {
  ActorCounts,
  ActorFilter,
  ActorStatus,
  ActorSummary,
  DeadLetter,
  DeadLetterQuery,
  KindStore,
  PageQuery,
  ShardStore,
  StateWaitOptions,
  StoredActor,
} from "../state.js";
import {
  type ActorEntry,
  ACTORS,
  DEAD_LETTERS,
  type DeadLetterEntry,
  fromActorEntry,
  fromDeadLetterEntry,
} from "./layout.js";
import { Smallest } from "./smallest.js";
import { type TableClaim, TableShard } from "./table-shard.js";

export type KindFacts = Pick<KindStore, "kind" | "shards" | "identity" | "isVolatile" | "isCentral" | "valueBytesMax">;

export interface ShardSource {
  claim(shard: number, options: StateWaitOptions): Promise<TableClaim>;
  /** Passes the shard's tables to `read`, and returns when what it saw is known to be stored. */
  read(shard: number, read: (tables: Tables) => void): Promise<void>;
}

export function tableKind(facts: KindFacts, source: ShardSource): KindStore {
  const all = Array.from({ length: facts.shards }, (_, shard) => shard);
  const visit: Visit = async ({ shards }, read) => {
    for (const shard of all) if (shards?.includes(shard) !== false) await source.read(shard, read);
  };
  return {
    ...facts,
    claim: async (shard, options = {}): Promise<ShardStore> => {
      assertShard(shard, facts.shards);
      return new TableShard(shard, await source.claim(shard, options));
    },
    list: async (query) => (await scan(visit, query)).map(summaryOf),
    scan: (query) => scan(visit, query),
    count: (filter = {}) => count(visit, filter),
    deadLetters: (query) => deadLetters(visit, query),
  };
}

type Visit = (filter: Pick<ActorFilter, "shards">, read: (tables: Tables) => void) => Promise<void>;

async function scan(visit: Visit, query: PageQuery): Promise<readonly StoredActor[]> {
  const { after = "", limit } = query;
  const page = new Smallest<readonly [string, unknown]>(limit, ([left], [right]) => compareIds(left, right));
  await visit(query, (tables) => {
    for (const pair of tables.entries(ACTORS)) {
      if (compareIds(pair[0], after) > 0 && page.admits(pair) && matches(actorOf(pair), query)) page.add(pair);
    }
  });
  return page.sorted().map(actorOf);
}

async function count(visit: Visit, filter: ActorFilter): Promise<ActorCounts> {
  const byStatus = new Map<ActorStatus, number>();
  const byState = new Map<string, number>();
  const byVersion = new Map<string, number>();
  let total = 0;
  await visit(filter, (tables) => {
    for (const pair of tables.entries(ACTORS)) {
      const actor = actorOf(pair);
      if (!matches(actor, filter)) continue;
      total += 1;
      increment(byStatus, actor.status);
      increment(byVersion, actor.version);
      for (const state of actor.states) increment(byState, state);
    }
  });
  return { total, byStatus, byState, byVersion };
}

async function deadLetters(visit: Visit, query: DeadLetterQuery): Promise<readonly DeadLetter[]> {
  const latest = new Smallest<DeadLetter>(query.limit, (a, b) => b.atMs - a.atMs || compareIds(a.key, b.key));
  await visit(query, (tables) => {
    for (const [key, entry] of tables.entries(DEAD_LETTERS))
      latest.add(fromDeadLetterEntry(key, entry as DeadLetterEntry));
  });
  return latest.sorted();
}

function actorOf([id, entry]: readonly [string, unknown]): StoredActor {
  return fromActorEntry(id, entry as ActorEntry);
}

function summaryOf({ format: _format, snapshot: _snapshot, ...summary }: StoredActor): ActorSummary {
  return summary;
}

function matches(actor: ActorSummary, { status, version, states = [], tags = [], index = {} }: ActorFilter): boolean {
  return (
    (status === undefined || actor.status === status) &&
    (version === undefined || actor.version === version) &&
    states.every((state) => actor.states.includes(state)) &&
    tags.every((tag) => actor.tags.includes(tag)) &&
    Object.entries(index).every(([field, value]) => actor.index[field] === value)
  );
}

function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
