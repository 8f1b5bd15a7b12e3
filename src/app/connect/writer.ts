/**
 * Runs the calls of `connectApp`, each in its caller's transaction or on the one connection.
 *
 * CON1. The writes without a transaction run one at a time, in their order, also on a user's pool.
 * CON2. A call whose connection is lost is repeated once, unless that could store its work twice. A process that was
 *       suspended, or a pooler that has restarted, leaves a connection whose loss only the next statement shows.
 */
import type { Logger } from "../../base/logging/logger.js";
import { type WaitOptions, withDeadline } from "../../base/async/deadline.js";
import { StateManagerError, WrongStateError } from "../../base/errors.js";
import { ConnectionLimit } from "../../base/postgres/connection-limit.js";
import { isOutage } from "../../base/postgres/errors.js";
import { Autocommit } from "../../base/postgres/joined-transaction.js";
import type { Ledger } from "../../base/postgres/migrations.js";
import type { SqlSession } from "../../base/postgres/session.js";
import { realClock } from "../../base/time/real-clock.js";
import type { PreparedDatabase } from "./prepared-database.js";

export interface Write {
  /** Names the work in the error of a timeout. */
  readonly what: string;
  /** That of the tables which it writes. */
  readonly ledger: Ledger;
  readonly transaction: SqlSession | undefined;
  readonly wait?: WaitOptions | undefined;
  /** Whether the work has an id or key, by which a second copy is dropped. */
  readonly isRepeatable: boolean;
  /** Stores the work. The session is for `joinTransaction`. */
  run(session: SqlSession): Promise<unknown>;
}

export class Writer {
  readonly database: PreparedDatabase;
  /** What tasks and runs record as their creator. */
  readonly path: string;
  readonly logger: Logger | null;
  readonly #turns = new ConnectionLimit(1);
  readonly #calls = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(database: PreparedDatabase, path: string, logger: Logger | null) {
    this.database = database;
    this.path = path;
    this.logger = logger;
  }

  /** Runs a user's call from its first check on, so that `close` waits for it. @throws WrongStateError */
  async call<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#isClosed) throw new WrongStateError("the result of connectApp is closed; call connectApp again");
    const call = work();
    this.#calls.add(call);
    try {
      return await call;
    } finally {
      this.#calls.delete(call);
    }
  }

  async write(write: Write): Promise<void> {
    const { what, ledger, transaction, wait } = write;
    this.database.checkReadable(ledger);
    const store = (signal?: AbortSignal): Promise<unknown> =>
      transaction === undefined ? this.#inTurn(write, signal) : write.run(transaction);
    if (wait === undefined) return void (await store());
    await withDeadline(wait, { clock: realClock, what: `${what} to be stored`, why: whyLate }, ({ signal }) =>
      store(signal),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#calls);
  }

  async #inTurn(write: Write, signal: AbortSignal | undefined): Promise<void> {
    await this.#turns.acquire(); // CON1
    try {
      signal?.throwIfAborted();
      await this.#attempt(write, true);
    } catch (error) {
      if (isUnreachable(error)) this.#turns.rejectWaiting(error);
      throw error;
    } finally {
      this.#turns.release();
    }
  }

  async #attempt(write: Write, isFirst: boolean): Promise<void> {
    const { database } = this;
    const session = new Autocommit(database);
    try {
      await write.run(session);
    } catch (error) {
      if (error instanceof StateManagerError) database.markStale();
      const isSafe = write.isRepeatable || !session.hasWritten;
      if (!isFirst || !isUnreachable(error) || !session.hasSent || !isSafe) throw error;
      await this.#attempt(write, false); // CON2
    }
  }
}

function isUnreachable(error: unknown): boolean {
  return error instanceof StateManagerError && isOutage(error);
}

function whyLate(): string {
  return "PostgreSQL has not answered; the work may still be stored";
}
