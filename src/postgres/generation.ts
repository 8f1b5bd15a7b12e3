/**
 * Tells one run of a PostgreSQL server from another. A database can lose commits only by a crash, a restore or a
 * failover, and each of them starts a new generation. So what a process has read or written within one generation is
 * still stored for as long as its statements meet that generation, which they check without writing anything.
 */
import { propertyOf, textOf } from "../mishaps.js";

/**
 * The server also recovers from the crash of one backend, which keeps its start time but resets its statistics. Before
 * version 15, reading those is too slow for each commit.
 */
const STARTED = `greatest(pg_postmaster_start_time(),
  case when current_setting('server_version_num')::integer >= 150000 then pg_stat_get_bgwriter_stat_reset_time() end)`;

/** An expression for the generation of a primary. On a standby, `txid_current` makes it fail as a write does. */
export const GENERATION = `case when pg_is_in_recovery() then txid_current()::text
  else encode(timestamptz_send(${STARTED}), 'hex') end`;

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
