/**
 * Spares the polls of an empty inbox their scan. While `pg_dump` or a report holds a snapshot, deleted rows stay in the
 * table and its indexes, and a scan reads all of them.
 *
 * Every insert advances the table's sequence, and holds a lock on the table from before that until its transaction ends.
 * So the inbox stays empty for as long as the sequence keeps a value with which three polls have seen, in this order:
 * that value, no such lock, and no row. A role that may not read the sequence scans each time.
 */
import { GENERATION } from "./generation.js";

export type InboxAnswer<Found> = readonly [mark: string | null, found: Found | null, hasWriters: boolean];

export interface InboxQuestion<Found> {
  /** SQL for an `InboxAnswer`. */
  readonly expression: string;
  /** Takes the answer, and returns what the scan has found. */
  read(answer: InboxAnswer<Found>): Found | null;
}

/** What the polls have seen since the sequence last changed. `mark` is a digest of its value and of the server. */
interface Knowledge {
  readonly mark: string;
  readonly stage: "mayHaveWriters" | "noWriters" | "empty";
}

export class InboxPoll {
  readonly #table: string;
  readonly #mark: string;
  readonly #onWork: () => void;
  #known: Knowledge | null = null;

  /** `table` includes the quoted schema, and `column` is its identity column. `onWork` hears of rows and writers. */
  constructor(table: string, column: string, onWork: () => void = () => {}) {
    this.#onWork = onWork;
    this.#table = table;
    this.#mark = `select case when has_sequence_privilege(id, 'usage, select') and has_table_privilege('pg_locks', 'select')
        then md5(concat_ws(' ', ${GENERATION}, id::oid, pg_sequence_last_value(id))) end as mark
      from (select pg_get_serial_sequence('${table}', '${column}')::regclass as id offset 0) sequence offset 0`;
  }

  /** `scan` is an expression that is null if nothing waits. Each question needs a statement of its own. */
  ask<Found>(scan: string): InboxQuestion<Found> {
    const known = this.#known;
    const found = known?.stage === "empty" ? `case when mark = '${known.mark}' then null else ${scan} end` : scan;
    const hasWriters = known?.stage === "mayHaveWriters" ? this.#hasWriters : "true";
    return {
      expression: `(select json_build_array(mark, ${found}, ${hasWriters}) from (${this.#mark}) inbox)`,
      read: (answer) => {
        this.#known = nextKnowledge(known, answer);
        if (answer[1] !== null || this.#known?.stage === "mayHaveWriters") this.#onWork();
        return answer[1];
      },
    };
  }

  get #hasWriters(): string {
    return `exists (select from pg_locks where relation = '${this.#table}'::regclass and mode = 'RowExclusiveLock'
      and database = (select oid from pg_database where datname = current_database()))`;
  }
}

function nextKnowledge(known: Knowledge | null, [mark, found, hasWriters]: InboxAnswer<unknown>): Knowledge | null {
  if (mark === null || found !== null) return null;
  if (mark !== known?.mark) return { mark, stage: "mayHaveWriters" };
  if (known.stage !== "mayHaveWriters") return { mark, stage: "empty" };
  return hasWriters ? known : { mark, stage: "noWriters" };
}
