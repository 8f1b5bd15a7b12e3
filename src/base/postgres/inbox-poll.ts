/**
 * Keeps the scans of an inbox short. While `pg_dump` or a report holds a snapshot, deleted rows stay in the table and
 * its indexes, and a scan from the start reads all of them. So scans begin at a floor, below which no row can appear.
 *
 * Every insert advances the table's sequence, and holds a lock on the table from before that until its transaction ends.
 * So a scan sees all rows up to a value of the sequence if earlier polls have seen, in this order: that value, the
 * holders of such locks, and the end of these. The floor then rises past the value, or to the first row that waits. An
 * inbox whose sequence is below the floor is empty. A role that may not read the sequence scans from the start.
 */
import { GENERATION } from "./generation.js";

/** `mark` is a digest of the server's generation and the sequence's identity, and `value` is the sequence's last value. */
export type InboxAnswer<Found> = readonly [
  mark: string | null,
  found: Found | null,
  value: number | null,
  writers: readonly string[] | null,
];

export interface InboxQuestion<Found> {
  /** SQL for an `InboxAnswer`. */
  readonly expression: string;
  /** Takes the answer, and returns what the scan has found. */
  read(answer: InboxAnswer<Found>): Found | null;
}

/** Returns an expression that is null if nothing waits. `floor` is SQL for the lowest number that a row can have. */
type Scan = (floor: string) => string;

/** It holds only while the inbox has this mark, and its sequence has not gone back. */
export interface Floor {
  readonly mark: string;
  readonly number: number;
}

interface Knowledge {
  readonly floor: Floor;
  /** No transaction can commit another row up to this value, so each poll may raise the floor past it. */
  readonly settled: number;
  /** The value of the sequence that is to settle next. */
  readonly value: number;
  /** The transactions that may still commit rows up to `value`. Null until a poll has looked for them. */
  readonly writers: readonly string[] | null;
}

const NO_FLOOR: Floor = { mark: "", number: 0 };
/** A transaction gets another name when it is prepared, so any prepared one counts as a writer of every value. */
const PREPARED = "prepared";

export class InboxPoll {
  readonly #table: string;
  readonly #column: string;
  readonly #onWork: () => void;
  #known: Knowledge | null = null;

  /** `table` includes the quoted schema, and `column` is its identity column. `onWork` hears of rows and writers. */
  constructor(table: string, column: string, onWork: () => void = () => {}) {
    this.#table = table;
    this.#column = column;
    this.#onWork = onWork;
  }

  /** For a statement with `floorSql`. */
  get floor(): Floor {
    return this.#known?.floor ?? NO_FLOOR;
  }

  /** Call it if rows may have been restored with their numbers. */
  forget(): void {
    this.#known = null;
  }

  /** `firstOf` returns the lowest number of the rows that wait. Each question needs a statement of its own. */
  ask<Found>(scan: Scan, firstOf: (found: Found) => number): InboxQuestion<Found> {
    const known = this.#known;
    const needsWriters = known !== null && known.value > known.settled;
    const writers = needsWriters ? this.#writersSql : "null";
    return {
      expression: `(select json_build_array(mark, ${this.#scanSql(scan)}, value, ${writers}) from ${this.#sequenceSql})`,
      read: (answer) => {
        const [, found] = answer;
        this.#known = nextKnowledge(known, answer, found === null ? Infinity : firstOf(found));
        if (found !== null || (this.#known !== null && !isEmpty(this.#known))) this.#onWork();
        return found;
      },
    };
  }

  /** Returns an expression for a scan that may skip rows, and from which the poll learns nothing. */
  peek(scan: Scan): string {
    return `(select ${this.#scanSql(scan)} from ${this.#sequenceSql})`;
  }

  #scanSql(scan: Scan): string {
    const { mark, number } = this.floor;
    const found = scan(checkedFloor(`'${mark}'`, String(number)));
    return `case when mark = '${mark}' and value = ${number - 1} then null else ${found} end`;
  }

  get #sequenceSql(): string {
    return sequenceSql(this.#table, this.#column);
  }

  get #writersSql(): string {
    return `array(select case when pid is null then '${PREPARED}' else virtualtransaction end from pg_locks
      where relation = '${this.#table}'::regclass and mode = 'RowExclusiveLock'
        and database = (select oid from pg_database where datname = current_database()))`;
  }
}

/** Returns an expression for the lowest number that a row can have. `mark` and `number` are SQL for those of a `Floor`. */
export function floorSql(table: string, column: string, mark: string, number: string): string {
  return `(select ${checkedFloor(mark, number)} from ${sequenceSql(table, column)})`;
}

function checkedFloor(mark: string, number: string): string {
  return `(case when mark = ${mark} and value >= ${number} - 1 then ${number} else 0 end)::bigint`;
}

function sequenceSql(table: string, column: string): string {
  return `(select case when may_read then md5(concat_ws(' ', ${GENERATION}, id::oid)) end as mark,
        case when may_read then coalesce(pg_sequence_last_value(id), 0) end as value
      from (select id, has_sequence_privilege(id, 'usage, select') and has_table_privilege('pg_locks', 'select') as may_read
        from (select pg_get_serial_sequence('${table}', '${column}')::regclass as id offset 0) sequence offset 0) checked
      offset 0) inbox`;
}

function isEmpty({ floor, value }: Knowledge): boolean {
  return value < floor.number;
}

function nextKnowledge(known: Knowledge | null, answer: InboxAnswer<unknown>, first: number): Knowledge | null {
  const [mark, , value, writers] = answer;
  if (mark === null || value === null) return null;
  if (mark !== known?.floor.mark || value < known.value)
    return { floor: { mark, number: 0 }, settled: -1, value, writers: null };
  const floor = { mark, number: Math.min(first, known.settled + 1) };
  if (writers === null) return { ...known, floor, value, writers: null };
  // A statement reads the sequence before the locks, so these are all writers of its value.
  if (writers.length === 0) return { floor, settled: value, value, writers: null };
  const earlier = known.writers ?? writers;
  const remaining = writers.filter((each) => each === PREPARED || earlier.includes(each));
  return remaining.length > 0
    ? { ...known, floor, writers: remaining }
    : { floor, settled: known.value, value, writers };
}
