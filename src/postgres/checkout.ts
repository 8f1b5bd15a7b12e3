/** Checks connections out of any pool so that no event of the database ends the process, and no silence lasts for ever. */
import { StateManagerError } from "../errors.js";
import { propertyOf } from "../mishaps.js";
import type { SqlConnection, SqlPool, SqlSession } from "./session.js";
import { within } from "./within.js";

interface Emitter {
  on(event: string, listener: (subject: Emitter) => void): unknown;
}

const ignore = (): void => {};
const guarded = new WeakSet<object>();

/**
 * An `error` event without a listener ends the process. A pool of `pg` emits one when an idle connection ends, and a
 * connection can emit one before the promise of its checkout has resolved. The next statement reports the failure.
 */
function guard(pool: SqlPool): void {
  if (guarded.has(pool) || typeof propertyOf(pool, "on") !== "function") return;
  const emitter = pool as unknown as Emitter;
  ignoreErrors(emitter);
  emitter.on("acquire", ignoreErrors);
}

function ignoreErrors(emitter: Emitter): void {
  if (guarded.has(emitter)) return;
  guarded.add(emitter);
  emitter.on("error", ignore);
}

/** A connection whose statements have a time limit. After a statement was given up, all later ones fail at once. */
export class Checkout implements SqlSession {
  /** The pool's own object, without the limit. */
  readonly connection: SqlConnection;
  readonly #silenceMs: number;
  readonly #signal: AbortSignal | undefined;
  #givenUp: Error | null = null;

  private constructor(connection: SqlConnection, silenceMs: number, signal: AbortSignal | undefined) {
    this.connection = connection;
    this.#silenceMs = silenceMs;
    this.#signal = signal;
    connection.on("error", ignore);
  }

  /** Waits for a connection for `silenceMs` at most. `signal` gives up the statements. */
  static async from(pool: SqlPool, silenceMs: number, signal?: AbortSignal): Promise<Checkout> {
    guard(pool);
    const connecting = pool.connect();
    const connection = await within(connecting, silenceMs, undefined, () => {
      connecting.then((late) => late.release()).catch(ignore);
      return new StateManagerError(
        `there was no connection to PostgreSQL within ${silenceMs} ms`,
        "check that the server runs, and that the pool has a free connection",
      );
    });
    return new Checkout(connection, silenceMs, signal);
  }

  /** Whether a statement was given up, which the server may still be running. */
  get hasGivenUp(): boolean {
    return this.#givenUp !== null;
  }

  query(text: string, values?: unknown[], limitMs: number = this.#silenceMs): ReturnType<SqlSession["query"]> {
    if (this.#givenUp !== null) return Promise.reject(this.#givenUp);
    return within(this.connection.query(text, values), limitMs, this.#signal, () => {
      const when = this.#signal?.aborted === true ? "before its caller gave up" : `within ${limitMs} ms`;
      const remedy = "check the server's load and locks, and the network";
      return (this.#givenUp = new StateManagerError(`PostgreSQL did not answer ${when}`, remedy));
    });
  }

  /** The same connection with another time limit for each statement. */
  limitedTo(limitMs: number): SqlSession {
    return { query: (text, values) => this.query(text, values, limitMs) };
  }

  /** Returns the connection to its pool, which closes it if it is broken or still owes an answer. */
  release(isBroken: boolean): void {
    if (isBroken || this.#givenUp !== null) return this.connection.release(true);
    this.connection.off("error", ignore);
    this.connection.release();
  }
}
