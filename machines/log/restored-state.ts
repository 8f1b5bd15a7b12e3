/**
 * Decides how a saved state differs when it is put back into service.
 *
 * RS1. The terms and fencing tokens of a restored log exceed those that the original issued after the backup. The original
 *      derived them from its wall clock, so the restored log starts above the highest time that clock can show now.
 * RS2. A restored lease cannot be renewed. It keeps what it held for its whole length, and then expires.
 */
import { allLeases, endLease } from "../leases/lease-tables.js";
import type { Change, Tables } from "../state/log-machine.js";
import { claim, type LeadRecord, type Place, TOKENS_PER_MS } from "./record.js";

/** The point in a log at which a backup was taken. */
export interface LogPosition {
  /** The number of records that the backup covers. */
  readonly index: number;
  /** The term of the log's latest leader. */
  readonly term: number;
  /** The latest fencing token. Store revisions are tokens too: the backup has every write with a revision up to this one. */
  readonly token: number;
  /** The leader's clock at the last record, in milliseconds since 1970. */
  readonly wallMs: number;
}

/** Has one row while a restore is incomplete. Hosts reject such a log. */
export const RESTORING = "$restoring";

/** The owner of restored leases: a path outside the tree, so no caller matches it. */
const NO_OWNER = "restored-lease.no-owner";

export interface RestoreTimes {
  readonly position: LogPosition;
  /** When the backup was taken, in milliseconds since 1970. */
  readonly createdAtMs: number;
  readonly nowMs: number;
  /** How far the clocks of the original's leaders may be ahead, beyond what the backup shows. */
  readonly clockSkewMs: number;
}

/** Returns the record by which a restore claims a log that has arrived at `place` (RS1). */
export function claimForRestore(place: Place, by: string, times: RestoreTimes): LeadRecord {
  const { position, createdAtMs, nowMs, clockSkewMs } = times;
  const shownMs = Math.max(position.term, position.wallMs, Math.ceil(position.token / TOKENS_PER_MS));
  const aheadMs = Math.max(0, shownMs - createdAtMs);
  const floorMs = Math.max(nowMs, createdAtMs) + aheadMs + clockSkewMs + 1;
  // The margin stays out of the log's own clock, which drives timers and schedules.
  const wallMs = Math.max(place.wallMs, position.wallMs, Math.floor(nowMs));
  return { ...claim(place, { by, wallMs: floorMs, termMin: 0 }), wallMs };
}

/** Returns the changes that take every lease from its client, and restart the count of its silence (RS2). */
export function disownLeases(tables: Tables): readonly Change[] {
  return Array.from(allLeases(tables)).flatMap(([key, lease]) => [
    ...endLease(tables, key),
    { table: "$leases", key, value: { ...lease, path: NO_OWNER } },
  ]);
}
