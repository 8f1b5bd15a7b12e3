/** The root's reads of single records, and of their counts. */
import type { EndedCount, EndedRecord } from "../../../machines/tasks/backlog/contract.js";
import { type CachedStatement, callOf } from "../../base/postgres/cached-statements.js";
import type { Database } from "../../base/postgres/database.js";
import { decodeEnded } from "./record-codec.js";

/** An ended record as JSON, with its bytes in base64. */
export interface SelectedRecord {
  readonly id: string;
  readonly task: string;
  readonly outcome: string | null;
}

export const RECORD_FIELDS =
  "'id', encode(id, 'base64'), 'task', encode(task, 'base64'), 'outcome', encode(outcome, 'base64')";

export const READ_COUNTS: CachedStatement = {
  name: "backlog_read_counts",
  parameters: [],
  sql: (s) =>
    `select json_build_object('type', encode(type, 'base64'), 'state', state, 'count', count)::text as json
     from ${s}.task_counts where count > 0`,
};

/**
 * Selects the ended record of each id in `$1`, and the latest one of each key in `$2`. `+ 0` keeps the planner from
 * scanning the index of the ends.
 */
export function selectEnded(s: string): string {
  const by = (column: string, values: string): string =>
    `select json_build_object(${RECORD_FIELDS})::text as json from unnest((select ${values}::bytea[])) wanted,
       lateral (select id, task, outcome from ${s}.task_records
         where ${column} = wanted and ended_ms + 0 is not null order by ended_ms + 0 desc limit 1) found`;
  return `${by("id", "$1")} union all ${by("key", "$2")}`;
}

/** Returns null if the record is damaged. */
export function endedRecordOf({ id, task, outcome }: SelectedRecord): EndedRecord | null {
  const ended = decodeEnded(Buffer.from(task, "base64"), Buffer.from(outcome ?? "", "base64"));
  return ended === null ? null : { id: textOf(id), ended };
}

export async function countEnded(database: Database): Promise<readonly EndedCount[]> {
  const counts = await database.rows<EndedCount>(callOf(database.schema, READ_COUNTS));
  return counts.map((each) => ({ ...each, type: textOf(each.type) }));
}

export function textOf(base64: string): string {
  return Buffer.from(base64, "base64").toString();
}
