/** Writes tasks into the inbox, in users' transactions. */
import { NO_CREATOR, NOT_CREATED } from "../../../machines/tasks/backlog/contract.js";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { type TaskRow, termsOf } from "../../../machines/tasks/rows.js";
import type { Database } from "../../base/postgres/database.js";
import { joinTransaction } from "../../base/postgres/joined-transaction.js";
import { BACKLOG_LEDGER } from "./postgres-schema.js";
import { encodeRow } from "./row-codec.js";
import type { BacklogInbox } from "./table.js";

const NEEDS = { tables: { task_inbox: "insert" }, ledger: BACKLOG_LEDGER } as const;

export class PostgresInbox implements BacklogInbox {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async add(transaction: unknown, wish: TaskWish, by: string): Promise<() => Promise<boolean>> {
    const { id, type, input, idempotencyKey = null } = wish;
    const head = [type, termsOf(wish), by, NO_CREATOR, NOT_CREATED, null] as const;
    const row: TaskRow = input === undefined ? head : [...head, input];
    const values = [Buffer.from(id), idempotencyKey === null ? null : Buffer.from(idempotencyKey), encodeRow(row)];
    const joined = await joinTransaction(this.#database, transaction, NEEDS);
    const [transactionId] = await joined.write<string>(
      (isOpen) => `insert into ${this.#database.schema}.task_inbox (id, key, task)
       select decode($1::text, 'base64'), decode($2::text, 'base64'), decode($3::text, 'base64') where ${isOpen}
       returning to_json(txid_current()::text)::text as json`,
      values.map((value) => value && Buffer.from(value).toString("base64")),
    );
    return () => this.#hasEnded(transactionId as string);
  }

  /** `txid_status` fails for an id above those that have ended. */
  async #hasEnded(transactionId: string): Promise<boolean> {
    const [hasEnded] = await this.#database.rows<boolean>(
      `select to_json(case when $1::bigint >= txid_snapshot_xmax(txid_current_snapshot()) then false
         else txid_status($1::bigint) is distinct from 'in progress' end)::text as json`,
      [transactionId],
    );
    return hasEnded === true;
  }
}
