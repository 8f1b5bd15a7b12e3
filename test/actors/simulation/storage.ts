/**
 * A database that several simulated hosts share: the real tables, behind a connection that is slow and fails. As on
 * PostgreSQL, a claim takes its shard at once, reads are not fenced, and a request outlives the process that sent it.
 */
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { ActorState, Commit, KindStore, ShardStore, WriteFailure } from "../../../src/actors/state/state.js";
import type { SimulatedClock, SimulatedHost } from "../../../src/testing/index.js";
import type { Random } from "../../../src/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { History, Writer } from "./history.js";
import type { Journal } from "./journal.js";
import type { KeyRetention } from "./key-retention.js";

export interface StorageOptions {
  readonly clock: SimulatedClock;
  readonly random: Random;
  readonly journal: Journal;
  readonly history: History;
  readonly keys: KeyRetention;
  readonly shards: number;
}

/** A host's connection. */
export interface Connection extends Omit<Writer, "wallNow"> {
  readonly process: SimulatedHost;
}

const WRITE_FAULTS = ["failed", "failed", "lost", "unanswered", "late"] as const;

export class Storage {
  /** The probability that a request fails. Requests are also slower while it is above 0. */
  faultRate = 0;
  readonly options: StorageOptions;
  /** The latest claim of each shard. */
  readonly latest = new Map<number, { readonly store: ShardStore; readonly connection: Connection }>();
  readonly #state: ActorState;

  constructor(options: StorageOptions) {
    this.options = options;
    this.#state = memoryActors({ shards: options.shards });
  }

  connect(connection: Connection): ActorState {
    const open = async (kind: string): Promise<KindStore> => {
      const store = await this.#state.open(kind, { random: this.options.random });
      return { ...store, isVolatile: false, claim: (shard) => this.#claim(store, shard, connection) };
    };
    return { ...this.#state, open };
  }

  isFaulty(): boolean {
    return this.faultRate > 0 && this.options.random() < this.faultRate;
  }

  /** Runs `work` at the database, and answers when the process next runs. */
  request<Result>({ process }: Connection, work: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve) => {
      if (!process.isAlive) return;
      this.options.clock.setTimeout(() => {
        const result = work();
        const answer = (): unknown => process.clock.setTimeout(() => resolve(result), this.#delayMs());
        result.then(answer, answer);
      }, this.#delayMs());
    });
  }

  /** Each request has an instant of its own, so the order of requests is that of their effects. */
  #delayMs(): number {
    const { random } = this.options;
    return random() * (this.faultRate > 0 ? pick(random, [1, 1, 5, 5, 30, 150]) : 1);
  }

  #claim(kind: KindStore, shard: number, connection: Connection): Promise<ShardStore> {
    return this.request(connection, async () => {
      if (this.isFaulty()) throw new Error("injected: the claim fails");
      const store = await kind.claim(shard);
      this.latest.set(shard, { store, connection });
      this.options.journal.note(`${connection.name} claimed shard ${shard} with token ${store.token}`);
      if (this.isFaulty()) throw new Error("injected: the answer to the claim is lost");
      return new FaultyShard(this, connection, store);
    });
  }
}

class FaultyShard implements ShardStore {
  readonly shard: number;
  readonly token: number;
  readonly counters: ShardStore["counters"];
  readonly outboxQueues: readonly string[];
  readonly ended: Promise<void>;
  readonly #storage: Storage;
  readonly #connection: Connection;
  readonly #store: ShardStore;
  #end: (() => void) | null = null;

  constructor(storage: Storage, connection: Connection, store: ShardStore) {
    ({ shard: this.shard, token: this.token, counters: this.counters, outboxQueues: this.outboxQueues } = store);
    this.#storage = storage;
    this.#connection = connection;
    this.#store = store;
    this.ended = new Promise((resolve) => (this.#end = resolve));
  }

  readonly load: ShardStore["load"] = (ids, keys) => this.#read((store) => store.load(ids, keys));
  readonly wakeTimes: ShardStore["wakeTimes"] = (query) => this.#read((store) => store.wakeTimes(query));
  readonly messages: ShardStore["messages"] = (query) => this.#read((store) => store.messages(query));
  readonly commit: ShardStore["commit"] = (commit) => this.#write(() => this.#commit(commit));
  readonly expire: ShardStore["expire"] = (nowMs) => this.#write(() => this.#expire(nowMs));

  async release(): Promise<void> {
    this.#end?.();
    this.#end = null;
  }

  #read<Result>(read: (store: ShardStore) => Promise<Result>): Promise<Result> {
    return this.#storage.request(this.#connection, async () => {
      if (this.#storage.isFaulty()) throw new Error("injected: the read fails");
      return await read(this.#storage.latest.get(this.shard)?.store ?? this.#store);
    });
  }

  async #commit(commit: Commit): ReturnType<ShardStore["commit"]> {
    const { journal, history, keys } = this.#storage.options;
    const outcome = await this.#store.commit(commit);
    if (outcome.status !== "committed") return outcome;
    if (this.#storage.latest.get(this.shard)?.store !== this.#store) {
      journal.violated("one-history", `${this.#connection.name} wrote shard ${this.shard} after a later claim`);
    }
    const { name, version, process } = this.#connection;
    history.committed(commit, { name, version, wallNow: () => process.clock.wallNow() });
    keys.committed(this.shard, commit.keys ?? []);
    return outcome;
  }

  async #expire(nowMs: number): ReturnType<ShardStore["expire"]> {
    const outcome = await this.#store.expire(nowMs);
    if (outcome.status === "committed") await this.#storage.options.keys.checkPurge(this.#store);
    return outcome;
  }

  async #write<Outcome extends { readonly status: string }>(
    write: () => Promise<Outcome>,
  ): Promise<Outcome | WriteFailure> {
    if (this.#end === null) return { status: "fenced" };
    const outcome = await this.#storage.request(this.#connection, () => this.#attempt(write));
    if (outcome.status === "fenced" || outcome.status === "unknown") void this.release();
    return outcome;
  }

  async #attempt<Outcome>(write: () => Promise<Outcome>): Promise<Outcome | WriteFailure> {
    if (!this.#storage.isFaulty()) return await write();
    const { clock, random, journal } = this.#storage.options;
    const fault = pick(random, WRITE_FAULTS);
    journal.note(`a write of ${this.#connection.name} to shard ${this.shard} is ${fault}`);
    if (fault === "unanswered") await write();
    if (fault === "late") clock.setTimeout(() => void write(), random() * pick(random, [40, 200, 900]));
    return { status: fault === "failed" ? "failed" : "unknown", error: new Error(`injected: ${fault}`) };
  }
}
