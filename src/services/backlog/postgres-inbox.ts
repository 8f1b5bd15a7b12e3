/** Writes tasks into the inbox, in users' transactions. */
import { NO_CREATOR, NOT_CREATED } from "../../../machines/tasks/backlog/contract.js";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { type TaskRow, termsOf } from "../../../machines/tasks/rows.js";
import { InvalidOptionError } from "../../errors.js";
import { codeOf, propertyOf } from "../../mishaps.js";
import type { Database } from "../../postgres/database.js";
import { queryJson, type SqlSession } from "../../postgres/session.js";
import { encodeRow } from "./row-codec.js";
import type { BacklogInbox } from "./table.js";

/** Tells one database from another, and fails in none. */
const IDENTITY = "select to_json(current_database() || ' ' || extract(epoch from pg_postmaster_start_time()))::text as json";

export class PostgresInbox implements BacklogInbox {
  readonly #database: Database;
  #identity: string | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  async add(transaction: unknown, wish: TaskWish, by: string): Promise<() => Promise<boolean>> {
    const { id, type, input, idempotencyKey = null } = wish;
    const head = [type, termsOf(wish), by, NO_CREATOR, NOT_CREATED, null] as const;
    const row: TaskRow = input === undefined ? head : [...head, input];
    const values = [Buffer.from(id), idempotencyKey === null ? null : Buffer.from(idempotencyKey), encodeRow(row)];
    const [transactionId] = await queryJson<string>(
      await this.#join(transaction),
      `insert into ${this.#database.schema}.task_inbox (id, key, task)
       values (decode($1, 'base64'), decode($2, 'base64'), decode($3, 'base64'))
       returning to_json(txid_current()::text)::text as json`,
      values.map((value) => value && Buffer.from(value).toString("base64")),
    );
    return () => this.#hasEnded(transactionId as string);
  }

  /** A transaction of the same id may be missing after a failover. */
  async #hasEnded(transactionId: string): Promise<boolean> {
    const [hasEnded] = await this.#database.rows<boolean>(
      `select to_json(case when $1::bigint >= txid_snapshot_xmax(txid_current_snapshot()) then false
         else txid_status($1::bigint) is distinct from 'in progress' end)::text as json`,
      [transactionId],
    );
    return hasEnded === true;
  }

  async #join(transaction: unknown): Promise<SqlSession> {
    const rule = "a client of pg on which you have run BEGIN";
    if (typeof propertyOf(transaction, "query") !== "function" || propertyOf(transaction, "idleCount") !== undefined)
      throw new InvalidOptionError("transaction", typeof transaction, `${rule}, not a pool`);
    const session = transaction as SqlSession;
    await session.query("savepoint fractal_tree; release savepoint fractal_tree").catch((error: unknown) => {
      throw codeOf(error) === "25P01" ? new InvalidOptionError("transaction", typeof transaction, rule) : error;
    });
    const [identity] = await queryJson<string>(session, IDENTITY);
    if (identity !== this.#identity) [this.#identity] = await this.#database.rows<string>(IDENTITY);
    if (identity === this.#identity) return session;
    throw new InvalidOptionError("transaction", typeof transaction, "on the database that has the backlog");
  }
}
