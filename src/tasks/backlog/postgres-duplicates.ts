/**
 * A row of the inbox is a duplicate if a task had its id or key at the time of the call, however late a root reads it.
 * In this SQL, `i` is the row and `r` a record. The retention is the one that a root has published last.
 */

/** True if the record's task was unfinished or within its retention when the row was inserted. */
export function wasKeptAtCall(s: string, row = "i"): string {
  return isKeptAt(s, `floor(extract(epoch from ${row}.created_at) * 1000)::bigint`);
}

/** True of an unfinished task, too. */
export function isKeptAt(s: string, ms: string): string {
  return `coalesce(${keptUntilMs(s)} > ${ms}, true)`;
}

/**
 * Deletes the duplicates of tasks whose retention has ended since, which the root would take for new tasks. The records
 * with the ids in `$1` do not count.
 */
export function deleteDuplicates(s: string): string {
  const isOver = `not ${isKeptAt(s, "floor(extract(epoch from now()) * 1000)::bigint")}`;
  const repeats = (column: string): string => `exists (
    select from ${s}.task_records r where r.${column} = i.${column} and r.type = i.type and r.id not in (select unnest($1::bytea[]))
      and ${wasKeptAtCall(s)} and ${isOver} offset 0)`;
  return `delete from ${s}.task_inbox i where ${repeats("id")} or (i.key is not null and ${repeats("key")})`;
}

/** Null for an unfinished task, and until a root has published the retention. */
function keptUntilMs(s: string): string {
  const published = (column: string): string => `(select ${column} from ${s}.task_queue_status where is_only)`;
  return `r.ended_ms + case r.state when 'dead' then ${published("dead_ms")} else ${published("ended_ms")} end`;
}
