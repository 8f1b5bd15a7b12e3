/**
 * The hosts' connections to the database, which are slow and fail. As on PostgreSQL, a claim takes its shard at once,
 * reads are not fenced, a request outlives the process that sent it, and a claim learns of its end only by a request.
 */
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { ShardPosts } from "../../../src/actors/state/posts.js";
import type { ActorState, KindStore, ShardStore, WriteFailure } from "../../../src/actors/state/state.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { Claim, Connection, Database } from "./database.js";

const WRITE_FAULTS = ["failed", "failed", "lost", "unanswered", "late"] as const;

export class Storage {
  /** The probability that a request fails. Requests are also slower while it is above 0. */
  faultRate = 0;
  /** Added to the time that each request and each answer takes. */
  slownessMs = 0;
  /** Whether the database rejects the writes of a connection. */
  isReadOnly: (connection: Connection) => boolean = () => false;
  readonly database: Database;
  readonly #state = memoryActors();

  constructor(database: Database) {
    this.database = database;
  }

  connect(connection: Connection): ActorState {
    const { database } = this;
    const open = async (): Promise<KindStore> => ({
      ...(await database.tables),
      identity: "simulated",
      isVolatile: false,
      claim: (shard) => this.#claim(shard, connection),
      announce: (name, ttlMs) => this.#writable(connection, async () => database.announce(name, ttlMs)),
    });
    return { ...this.#state, open };
  }

  isFaulty(): boolean {
    return this.faultRate > 0 && this.database.options.random() < this.faultRate;
  }

  /** Runs `work` at the database, and answers when the process next runs. */
  request<Result>({ process }: Connection, work: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve) => {
      if (!process.isAlive) return;
      this.database.options.clock.setTimeout(() => {
        const result = work();
        const answer = (): unknown => process.clock.setTimeout(() => resolve(result), this.#delayMs());
        result.then(answer, answer);
      }, this.#delayMs());
    });
  }

  /** Each request has an instant of its own, so the order of requests is that of their effects. */
  #delayMs(): number {
    const { random } = this.database.options;
    return this.slownessMs + random() * (this.faultRate > 0 ? pick(random, [1, 1, 5, 5, 30, 150]) : 1);
  }

  #writable<Result>(connection: Connection, work: () => Promise<Result>): Promise<Result> {
    return this.request(connection, async () => {
      if (this.isReadOnly(connection)) throw readOnly();
      if (this.isFaulty()) throw new Error("injected: the statement fails");
      return await work();
    });
  }

  #claim(shard: number, connection: Connection): Promise<ShardStore> {
    return this.#writable(connection, async () => {
      const claim = await this.database.claim(shard, connection);
      if (this.isFaulty()) throw new Error("injected: the answer to the claim is lost");
      return new FaultyShard(this, claim);
    });
  }
}

class FaultyShard implements ShardStore {
  readonly shard: number;
  readonly token: number;
  readonly generation: string;
  readonly counters: ShardStore["counters"];
  readonly outboxQueues: readonly string[];
  readonly ended: Promise<void>;
  readonly posts?: ShardPosts;
  readonly #storage: Storage;
  readonly #claim: Claim;
  #end: (() => void) | null = null;

  constructor(storage: Storage, claim: Claim) {
    ({ shard: this.shard, token: this.token, counters: this.counters, outboxQueues: this.outboxQueues } = claim.store);
    this.generation = String(claim.generation);
    this.#storage = storage;
    this.#claim = claim;
    this.ended = new Promise((resolve) => (this.#end = resolve));
    const { inbox } = storage.database.options;
    if (inbox === undefined) return;
    const { connection } = claim;
    const request = <Result>(work: () => Result): Promise<Result> =>
      storage.request(connection, async () => {
        if (storage.isFaulty()) throw new Error("injected: the inbox did not answer");
        return work();
      });
    this.posts = inbox.of({ shard: this.shard, clock: connection.process.clock, ended: this.ended, request });
  }

  readonly load: ShardStore["load"] = (...args) => this.#read((store) => store.load(...args));
  readonly wakeTimes: ShardStore["wakeTimes"] = (query) => this.#read((store) => store.wakeTimes(query));
  readonly messages: ShardStore["messages"] = (query) => this.#read((store) => store.messages(query));
  readonly commit: ShardStore["commit"] = (commit) => this.#write((database) => database.commit(this.#claim, commit));
  readonly expire: ShardStore["expire"] = (nowMs) => this.#write((database) => database.expire(this.#claim, nowMs));

  async release(): Promise<void> {
    this.#end?.();
    this.#end = null;
  }

  async #read<Result>(read: (store: ShardStore) => Promise<Result>): Promise<Result> {
    const { database } = this.#storage;
    const answer = await this.#storage.request(this.#claim.connection, async () => {
      if (this.#storage.isFaulty()) throw new Error("injected: the read fails");
      if (this.#claim.generation !== database.generation) return null;
      return { result: await read((database.latest.get(this.shard) ?? this.#claim).store) };
    });
    if (answer !== null) return answer.result;
    void this.release();
    throw new Error("injected: the database has restarted");
  }

  async #write<Outcome extends { readonly status: string }>(
    write: (database: Database) => Promise<Outcome>,
  ): Promise<Outcome | WriteFailure> {
    if (this.#end === null) return { status: "fenced" };
    const attempt = (): Promise<Outcome | WriteFailure> => this.#attempt(() => write(this.#storage.database));
    const outcome = await this.#storage.request(this.#claim.connection, attempt);
    if (outcome.status === "fenced" || outcome.status === "unknown") void this.release();
    return outcome;
  }

  async #attempt<Outcome>(write: () => Promise<Outcome>): Promise<Outcome | WriteFailure> {
    const { connection } = this.#claim;
    if (this.#storage.isReadOnly(connection)) return { status: "failed", error: readOnly() };
    if (!this.#storage.isFaulty()) return await write();
    const { clock, random, journal } = this.#storage.database.options;
    const fault = pick(random, WRITE_FAULTS);
    journal.note(`a write of ${connection.name} to shard ${this.shard} is ${fault}`);
    if (fault === "unanswered") await write();
    if (fault === "late") clock.setTimeout(() => void write(), random() * pick(random, [40, 200, 900]));
    return { status: fault === "failed" ? "failed" : "unknown", error: new Error(`injected: ${fault}`) };
  }
}

function readOnly(): Error {
  return new Error("injected: the database is read-only");
}
