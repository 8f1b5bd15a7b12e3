/** Writes tasks into the inbox, in users' transactions. */
import { NO_CREATOR, NOT_CREATED } from "../../../machines/tasks/backlog/contract.js";
import { weigh } from "../../../machines/tasks/board.js";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { type TaskRow, termsOf } from "../../../machines/tasks/rows.js";
import type { Database } from "../../base/postgres/database.js";
import { type JoinedTransaction, joinTransaction } from "../../base/postgres/joined-transaction.js";
import { OversizedError } from "../client/task-values.js";
import { BACKLOG_LEDGER } from "./postgres-schema.js";
import { encodeRow } from "./row-codec.js";
import type { BacklogInbox } from "./table.js";

/** In base64. */
type Columns = readonly [id: string, key: string | null, task: string];

const NEEDS = { tables: { task_inbox: "insert" }, optionalRoutine: "task_insert", ledger: BACKLOG_LEDGER } as const;
const ID_AND_KEY = "decode($1::text, 'base64'), decode($2::text, 'base64')";
const TASK = "decode($3::text, 'base64')";

export class PostgresInbox implements BacklogInbox {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async add(transaction: unknown, wish: TaskWish, by: string): Promise<() => Promise<boolean>> {
    const { id, type, input, idempotencyKey = null } = wish;
    const head = [type, termsOf(wish), by, NO_CREATOR, NOT_CREATED, null] as const;
    const row: TaskRow = input === undefined ? head : [...head, input];
    const columns: Columns = [
      base64(id),
      idempotencyKey === null ? null : base64(idempotencyKey),
      base64(encodeRow(row)),
    ];
    const joined = await joinTransaction(this.#database, transaction, NEEDS);
    const transactionId = joined.hasOptionalRoutine
      ? await this.#insertChecked(joined, columns, wish)
      : await this.#insert(joined, columns);
    return () => this.#hasEnded(transactionId);
  }

  /** Returns the transaction's id. @throws RequestRefusedError if the input is too large */
  async #insertChecked(joined: JoinedTransaction, columns: Columns, spec: TaskWish): Promise<string> {
    const numbers = [spec.runAtMs ?? 0, spec.delayMs ?? 0, weigh(spec.input)];
    const [[transactionId, exceededMax]] = (await joined.write(
      (isOpen) => `select json_build_array(txid_current()::text, ${this.#database.schema}.task_insert(1, ${ID_AND_KEY},
         decode($4::text, 'base64'), ${TASK}, $5::text::numeric, $6::text::numeric, $7::text::integer, null))::text as json
       where ${isOpen}`,
      [...columns, base64(spec.type), ...numbers.map(String)],
    )) as [[string, number | null]];
    if (exceededMax !== null) throw new OversizedError("input").withLimit(exceededMax);
    return transactionId;
  }

  /** For a role that may execute no function: the root checks the size. Returns the transaction's id. */
  async #insert(joined: JoinedTransaction, columns: Columns): Promise<string> {
    const [transactionId] = await joined.write<string>(
      (isOpen) => `insert into ${this.#database.schema}.task_inbox (id, key, task)
       select ${ID_AND_KEY}, ${TASK} where ${isOpen}
       returning to_json(txid_current()::text)::text as json`,
      columns,
    );
    return transactionId as string;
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

function base64(value: string | Uint8Array): string {
  return Buffer.from(value).toString("base64");
}
