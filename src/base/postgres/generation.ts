/**
 * Tells one run of a PostgreSQL server from another. A database can lose commits only by a crash, a restore or a
 * failover, and each of them starts a new generation. So what a process has read or written within one generation is
 * still stored for as long as its statements meet that generation, which they check without writing anything.
 */
import { propertyOf, textOf } from "../mishaps.js";
import { SERVER } from "./identity.js";

/**
 * The server also recovers from the crash of one backend, and keeps its start time. The position up to which it has
 * replayed its WAL changes with each recovery, and with nothing else. Aurora rejects functions on the WAL, so there the
 * time of the last reset of the statistics stands in. Before version 15, reading that is too slow for each commit.
 */
const RECOVERED = `case when to_regproc('aurora_version') is null then pg_last_wal_replay_lsn()::text
  when current_setting('server_version_num')::integer >= 150000
  then encode(timestamptz_send(pg_stat_get_bgwriter_stat_reset_time()), 'hex') end`;

/** An expression for the generation of a primary. On a standby, `txid_current` makes it fail as a write does. */
export const GENERATION = `case when pg_is_in_recovery() then txid_current()::text
  else concat(${SERVER}, ${RECOVERED}) end`;

const OTHER_GENERATION = "the server has restarted or failed over";

/**
 * A condition that is true in the generation that parameter `place` names, and fails the statement in any other.
 * Plain SQL cannot raise an error, so it casts the message to a boolean.
 */
export function requireGeneration(place: number): string {
  return `(case ${GENERATION} when $${place} then 'true' else '${OTHER_GENERATION}' end)::boolean`;
}

/** Whether `requireGeneration` has failed a statement. */
export function isOtherGeneration(error: unknown): boolean {
  return textOf(propertyOf(error, "cause")).includes(OTHER_GENERATION);
}
