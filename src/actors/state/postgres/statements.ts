/** Runs statements within a time limit, and decides whether a write that failed may have been stored all the same. */
import { Deadline, type WaitOptions } from "../../../base/async/deadline.js";
import { StateManagerError } from "../../../base/errors.js";
import { codeOf, propertyOf } from "../../../base/mishaps.js";
import { functionCall } from "../../../base/postgres/cached-statements.js";
import type { Database } from "../../../base/postgres/database.js";
import { realClock } from "../../../base/time/real-clock.js";
import type { WriteFailure } from "../state.js";

export type StatementFailure = Exclude<WriteFailure, { readonly status: "fenced" }>;
export type Written<Row> = { readonly status: "written"; readonly row: Row } | StatementFailure;

/**
 * The SQLSTATE classes with which the server says that it has rolled back. A lost connection (08), a shutdown (57P),
 * and system or internal errors (58, XX) may come after the commit.
 */
const ROLLED_BACK = /^(?:0A|2[0-9A-F]|3[0-9A-F]|4000[012]|40P01|42|5[345]|57014|P0)[0-9A-Z]{0,3}$/;

/** The classes that one shard's data can cause: a bad value, a violated constraint, a value beyond a limit. */
const CAUSED_BY_DATA = /^(?:22|23|21|54)/;

/**
 * About the most that a statement may answer while it locks a shard. The server commits only after it has sent the answer,
 * so one that exceeds the socket's buffer keeps the lock for as long as the client does not read.
 */
export const LOCKED_ANSWER_BYTES = 16_384;

export class Statements {
  /** Quoted. */
  readonly schema: string;
  readonly #database: Database;
  readonly #timeoutMs: number;

  constructor(database: Database, timeoutMs: number) {
    this.schema = database.schema;
    this.#database = database;
    this.#timeoutMs = timeoutMs;
  }

  /** `withClause` stays in front of the whole statement, as one that changes rows must. @throws StateManagerError */
  async rows<Row>(statement: string, values: unknown[], onSend?: () => void, withClause = ""): Promise<Row[]> {
    const timeoutMs = this.#timeoutMs;
    const timedOut = (): Error =>
      new StateManagerError(
        `PostgreSQL did not answer within ${timeoutMs} ms`,
        "check the server's load and locks, or raise statementTimeoutMs",
      );
    using deadline = new Deadline({ clock: realClock, timeoutMs, signal: undefined, timedOut });
    const send = (): void => {
      if (deadline.isOver) throw timedOut();
      onSend?.();
    };
    return await deadline.race(this.#database.rows<Row>(withClause + statement, values, send, deadline.signal));
  }

  /** Runs a query over a whole kind. The caller's time, if it is given, takes the place of the limit. @throws StateManagerError */
  query<Row>(statement: string, values: unknown[], { timeoutMs, signal }: WaitOptions): Promise<Row[]> {
    const beginMs = this.#timeoutMs;
    return this.#database.longRead<Row>(statement, values, { timeoutMs: timeoutMs ?? beginMs, beginMs, signal });
  }

  /** Calls one of the schema's functions. @throws StateManagerError */
  async call<Row>(name: string, values: unknown[], onSend?: () => void): Promise<Row> {
    const [row] = await this.rows<Row>(functionCall(this.schema, name, values.length), values, onSend);
    return row as Row;
  }

  /** As `call`, for a function that writes. Never rejects. */
  write<Row>(name: string, values: unknown[]): Promise<Written<Row>> {
    return this.#written((onSend) => this.call<Row>(name, values, onSend));
  }

  /** As `write`, for a statement that returns one row. */
  writeStatement<Row>(statement: string, values: unknown[], withClause?: string): Promise<Written<Row>> {
    return this.#written(async (onSend) => (await this.rows<Row>(statement, values, onSend, withClause))[0] as Row);
  }

  async #written<Row>(run: (onSend: () => void) => Promise<Row>): Promise<Written<Row>> {
    let wasSent = false;
    try {
      return { status: "written", row: await run(() => (wasSent = true)) };
    } catch (error) {
      const isUnknown = wasSent && !ROLLED_BACK.test(sqlStateOf(error));
      return { status: isUnknown ? "unknown" : "failed", error: error as Error };
    }
  }
}

export function isCausedByData({ status, error }: StatementFailure): boolean {
  return status === "failed" && CAUSED_BY_DATA.test(sqlStateOf(error));
}

function sqlStateOf(error: unknown): string {
  return codeOf(propertyOf(error, "cause"));
}
