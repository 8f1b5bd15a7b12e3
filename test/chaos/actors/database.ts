/** The PostgreSQL of the actors' chaos run. It can fail over to a replica that lags, and tells what that has lost. */
import { setTimeout as after } from "node:timers/promises";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { MovableAddress, queryOnce, startReplica } from "../../support/servers/postgres-replica.js";

/** An event of an account, as its idempotency key records it. The key is committed together with the event. */
export interface StoredEvent {
  readonly id: string;
  readonly key: string;
}

const EVENTS = "select id, key from fractal_tree.actor_keys where kind = 'account'";
/** The least number of events that the replica lacks at its promotion. */
const LAG_EVENTS_MIN = 20;

export class Database implements AsyncDisposable {
  readonly #programs: string;
  readonly #address = new MovableAddress();
  readonly #servers = new Set<Postgres>();
  #primary: Postgres;

  static async start(): Promise<Database> {
    const programs = await findPostgres();
    return new Database(programs, await startPostgres(programs));
  }

  private constructor(programs: string, primary: Postgres) {
    this.#programs = programs;
    this.#primary = primary;
    this.#servers.add(primary);
    this.#address.pointTo(primary);
  }

  get connectionString(): string {
    return this.#address.connectionString;
  }

  restart(downMs: number): Promise<void> {
    return this.#primary.restart(downMs);
  }

  /**
   * Replaces the primary by a replica that receives nothing from the call of `whileLagging` on. Returns the events that
   * the old primary had stored and the replica had not, read from both servers while no host can reach them.
   *
   * The replica is promoted before the primary crashes. The outage is then so short that some shards see no error.
   */
  async failOver(whileLagging: () => Promise<void>): Promise<readonly StoredEvent[]> {
    const old = this.#primary;
    const replica = await startReplica(this.#programs, old);
    this.#servers.add(replica);
    await replica.stopReceiving();
    await replica.promote();
    const kept = new Set((await queryOnce<StoredEvent>(replica, EVENTS)).map(nameOf));
    await whileLagging();
    while ((await queryOnce(old, EVENTS)).length < kept.size + LAG_EVENTS_MIN) await after(250);
    await old.crash();
    this.#primary = replica;
    this.#address.pointTo(replica);
    await old.restart(0);
    const stored = await queryOnce<StoredEvent>(old, EVENTS);
    await this.#remove(old);
    return stored.filter((event) => !kept.has(nameOf(event)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#servers].map((server) => this.#remove(server)));
    this.#address[Symbol.dispose]();
  }

  async #remove(server: Postgres): Promise<void> {
    if (this.#servers.delete(server)) await server[Symbol.asyncDispose]();
  }
}

function nameOf({ id, key }: StoredEvent): string {
  return `${id}/${key}`;
}
