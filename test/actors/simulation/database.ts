/**
 * The server's side of the storage: the real tables, with each write shown to the history as it takes effect. It can
 * lose its latest writes, as PostgreSQL does in a failover to a lagging replica.
 */
import { shardOf } from "../../../machines/actors/placement.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { Commit, KindStore, ShardStore } from "../../../src/actors/state/state.js";
import type { SimulatedClock, SimulatedHost } from "../../../src/testing/index.js";
import type { Random } from "../../../src/base/time/clock.js";
import type { MemoryInbox } from "../memory-inbox.js";
import type { History, Writer } from "./history.js";
import type { Journal } from "./journal.js";
import type { KeyRetention } from "./key-retention.js";
import { KIND } from "./machine.js";

export interface DatabaseOptions {
  readonly clock: SimulatedClock;
  readonly random: Random;
  readonly journal: Journal;
  readonly history: Pick<History, "committed" | "restart" | "lost">;
  readonly keys: KeyRetention;
  readonly shards: number;
  readonly inbox?: MemoryInbox | undefined;
}

/** A host's connection. */
export interface Connection extends Omit<Writer, "wallNow"> {
  readonly process: SimulatedHost;
}

export interface Claim {
  readonly store: ShardStore;
  readonly connection: Connection;
  readonly generation: number;
}

/** A claim, or a commit of the claim before it. */
interface Write {
  readonly shard: number;
  readonly committed?: { readonly commit: Commit; readonly writer: Writer };
}

export class Database {
  /** Grows when the server restarts. */
  generation = 0;
  claims = 0;
  /** The latest claim of each shard in this generation. */
  readonly latest = new Map<number, Claim>();
  /** All that the tables hold, in order. */
  readonly writes: Write[] = [];
  readonly options: DatabaseOptions;
  /** Until when each host's presence record is valid. */
  readonly #presence = new Map<string, number>();
  #tables: Promise<KindStore>;

  constructor(options: DatabaseOptions) {
    this.options = options;
    this.#tables = this.#emptyTables();
  }

  get tables(): Promise<KindStore> {
    return this.#tables;
  }

  /** The latest claim of an actor's shard. */
  claimOf(id: string): Claim | undefined {
    return this.latest.get(shardOf(id, this.options.shards));
  }

  async claim(shard: number, connection: Connection): Promise<Claim> {
    const store = await (await this.#tables).claim(shard);
    const claim = { store, connection, generation: this.generation };
    this.claims++;
    this.latest.set(shard, claim);
    this.writes.push({ shard });
    this.options.journal.note(`${connection.name} claimed shard ${shard} with token ${store.token}`);
    return claim;
  }

  async commit(claim: Claim, commit: Commit): ReturnType<ShardStore["commit"]> {
    const { journal, history, keys } = this.options;
    const { store, connection } = claim;
    if (claim.generation !== this.generation) return { status: "fenced" };
    const outcome = await store.commit(commit);
    if (outcome.status !== "committed") return outcome;
    if (this.latest.get(store.shard) !== claim) {
      journal.violated("one-history", `${connection.name} wrote shard ${store.shard} after a later claim`);
    }
    const nowMs = connection.process.clock.wallNow();
    const writer = { name: connection.name, version: connection.version, wallNow: () => nowMs };
    if (!isEmpty(commit)) this.writes.push({ shard: store.shard, committed: { commit, writer } });
    history.committed(commit, writer);
    this.options.inbox?.committed(store.shard, commit);
    keys.committed(store.shard, commit.keys ?? []);
    return outcome;
  }

  async expire({ store, generation }: Claim, nowMs: number): ReturnType<ShardStore["expire"]> {
    if (generation !== this.generation) return { status: "fenced" };
    const outcome = await store.expire(nowMs);
    if (outcome.status === "committed") await this.options.keys.checkPurge(store);
    return outcome;
  }

  /** Writes a host's presence record, and returns those of the others. */
  announce(name: string, ttlMs: number): readonly { readonly name: string; readonly untilMs: number }[] {
    const nowMs = Math.floor(this.options.clock.wallNow());
    this.#presence.set(name, nowMs + ttlMs);
    const all = Array.from(this.#presence, ([each, untilMs]) => ({ name: each, untilMs }));
    return all.filter((each) => each.name !== name && each.untilMs > nowMs);
  }

  /** Restarts with only the first `count` writes. */
  async goBack(count: number): Promise<void> {
    const { journal, history, keys } = this.options;
    const lost = this.writes.splice(count);
    this.generation++;
    this.latest.clear();
    const tables = await (this.#tables = this.#emptyTables());
    const stores = new Map<number, ShardStore>();
    for (const { shard, committed } of this.writes) {
      if (committed === undefined) stores.set(shard, await tables.claim(shard));
      else await stores.get(shard)?.commit(committed.commit);
    }
    keys.forget(lost.flatMap(({ committed }) => committed?.commit.keys ?? []));
    journal.unnoted(() => history.restart(this.writes.flatMap(({ committed }) => committed ?? [])));
    journal.note(
      `fault: the database restarts and loses ${lost.length} writes; lost so far: ${[...history.lost].join(", ")}`,
    );
  }

  #emptyTables(): Promise<KindStore> {
    const { shards, random } = this.options;
    return memoryActors({ shards }).open(KIND, { random });
  }
}

function isEmpty({ actors, deletions, keys, messages, trims, counters, deadLetters }: Commit): boolean {
  return !counters?.size && [actors, deletions, keys, messages, trims, deadLetters].every((part) => !part?.length);
}
