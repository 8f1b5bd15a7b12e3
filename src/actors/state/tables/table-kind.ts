/** A kind whose shards are tables in memory. Its queries scan them. */
import type { Tables } from "../../../../machines/state/log-machine.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import { matches } from "../filter.js";
import { assertShard, compareIds } from "../names.js";
import type {
  ActorCounts,
  ActorFilter,
  ActorSummary,
  DeadLetter,
  DeadLetterQuery,
  KindStore,
  PageQuery,
  ShardStore,
  StoredActor,
} from "../state.js";
import { Tally } from "../tally.js";
import {
  type ActorEntry,
  ACTORS,
  COUNTERS,
  DEAD_LETTERS,
  type DeadLetterEntry,
  fromActorEntry,
  fromDeadLetterEntry,
} from "./layout.js";
import { Smallest } from "./smallest.js";
import { type TableClaim, TableShard } from "./table-shard.js";

export type KindFacts = Pick<
  KindStore,
  "kind" | "shards" | "identity" | "isVolatile" | "isCentral" | "valueBytesMax" | "initialContext"
>;

export interface ShardSource {
  claim(shard: number, options: WaitOptions): Promise<TableClaim>;
  /**
   * Passes the shard's tables to `read`, and resolves when what it saw is known to be stored. Returns the tables if
   * they are a copy that was expensive to make.
   */
  read(shard: number, read: (tables: Tables) => void): Promise<Tables | null>;
}

export function tableKind(facts: KindFacts, source: ShardSource): KindStore {
  const all = Array.from({ length: facts.shards }, (_, shard) => shard);
  const chosen = ({ shards }: Pick<ActorFilter, "shards">): number[] => all.filter((n) => shards?.includes(n) ?? true);
  const visit: Visit = async (filter, read) => {
    for (const shard of chosen(filter)) await source.read(shard, read);
  };
  /** A scan reads each log once, not once for each page. Its first page drops earlier copies, and its last its own. */
  const copies = new Map<number, Tables | null>();
  const visitCopies: Visit = async (filter, read) => {
    for (const shard of chosen(filter)) {
      const copy = copies.get(shard) ?? null;
      if (copy === null) copies.set(shard, await source.read(shard, read));
      else read(copy);
    }
  };
  return {
    ...facts,
    claim: async (shard, options = {}): Promise<ShardStore> => {
      assertShard(shard, facts.shards);
      return new TableShard(shard, await source.claim(shard, options));
    },
    prepareHistory: async () => {},
    list: async (query) => (await scan(visit, query)).map(summaryOf),
    scan: async (query) => {
      if (query.after === undefined) copies.clear();
      const page = await scan(visitCopies, query);
      if (page.length < query.limit) copies.clear();
      return page;
    },
    endScan: () => copies.clear(),
    count: (filter = {}) => count(visit, filter),
    counters: async (shards, names) => {
      const byShard = new Map<number, ReadonlyMap<string, number>>();
      for (const shard of shards) await source.read(shard, (tables) => byShard.set(shard, countersIn(tables, names)));
      return byShard;
    },
    deadLetters: (query) => deadLetters(visit, query),
  };
}

type Visit = (filter: Pick<ActorFilter, "shards">, read: (tables: Tables) => void) => Promise<void>;

async function scan(visit: Visit, query: PageQuery): Promise<readonly StoredActor[]> {
  const { after = "", limit, format, exceptWakeDelayMs } = query;
  const isExcepted = ({ wakeAtMs, updatedAtMs }: StoredActor): boolean =>
    wakeAtMs !== null && wakeAtMs - updatedAtMs === exceptWakeDelayMs;
  const isMatch = (actor: StoredActor): boolean =>
    (format ?? actor.format) === actor.format && !isExcepted(actor) && matches(actor, query);
  const page = new Smallest<readonly [string, unknown]>(limit, ([left], [right]) => compareIds(left, right));
  await visit(query, (tables) => {
    for (const pair of tables.entries(ACTORS)) {
      if (compareIds(pair[0], after) > 0 && page.admits(pair) && isMatch(actorOf(pair))) page.add(pair);
    }
  });
  return page.sorted().map(actorOf);
}

async function count(visit: Visit, filter: ActorFilter): Promise<ActorCounts> {
  const tally = new Tally();
  await visit(filter, (tables) => {
    for (const pair of tables.entries(ACTORS)) {
      const actor = actorOf(pair);
      if (matches(actor, filter)) tally.add(actor);
    }
  });
  return tally.counts;
}

function countersIn(tables: Tables, names: readonly string[]): ReadonlyMap<string, number> {
  const stored = names.filter((name) => tables.get(COUNTERS, name) !== undefined);
  return new Map(stored.map((name) => [name, tables.get(COUNTERS, name) as number]));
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
