/**
 * Finds the replicas that may have died in the table `replicas`, and stores the proofs that this machine has, so that a
 * root on another machine can use them.
 */
import type { Database } from "../../base/postgres/database.js";
import type { Suspect } from "../../tree/node/core/death-evidence.js";
import { exitStateOf } from "../../processes/exit-proof.js";

export interface ReplicaRow extends Omit<Suspect, "evidence"> {
  readonly fingerprint: string | null;
  readonly hasExited: boolean | null;
  readonly isClosed: boolean | null;
  /** When its connections were last known to be open, by the server's clock. */
  readonly openAt: string;
  /** The server ends an idle session as soon as its client has exited, so such a session contradicts a proof. A session whose state is hidden counts. */
  readonly hasIdleSession: boolean | null;
}

const IS_SAME_SERVER = "server_started_at = pg_postmaster_start_time()";
const ITS_SESSIONS = "select from pg_stat_activity where pid = any (pids)";

/**
 * Whether all listed connections of a row have closed since they were known to be open. The crash of one server process
 * ends all sessions and keeps the start time, so a session from before then must be left (AY3). After `SET ROLE` the
 * server hides the age of sessions. But such a crash also resets the statistics, so an older reset rules it out too.
 * That test comes last, because it is slow before version 15.
 */
export function isClosedSince(openAt: string): string {
  return `(pids is not null and not exists (${ITS_SESSIONS}) and ${IS_SAME_SERVER}
    and (exists (select from pg_stat_activity where backend_type = 'client backend' and backend_start < ${openAt})
      or coalesce(pg_stat_get_bgwriter_stat_reset_time() < ${openAt}, false)))`;
}

/** Selects a `ReplicaRow`. */
export function replicaRow(openAt: string): string {
  return `json_build_object(
    'path', id, 'renewal', extract(epoch from renewed_at)::text, 'failoverMs', 1000 * extract(epoch from lease),
    'fingerprint', fingerprint, 'hasExited', has_exited, 'isClosed', ${isClosedSince(openAt)},
    'openAt', case when ${IS_SAME_SERVER} and exists (${ITS_SESSIONS}) then now() else ${openAt} end,
    'hasIdleSession', ${IS_SAME_SERVER} and exists (${ITS_SESSIONS} and coalesce(state, 'idle') = 'idle'))::text as json`;
}

export class SuspectFinder {
  readonly #database: Database;
  readonly #ownPath: string;
  readonly #timeoutMs: number;
  /** The proofs about replicas whose rows this one has deleted. Their leases may still be in the log. */
  #deleted: readonly Suspect[] = [];
  /** By path. A replica that has joined after another one's last renewal has no session from before that renewal. */
  #openAt: Readonly<Record<string, string>> = {};

  constructor(database: Database, ownPath: string, timeoutMs: number) {
    this.#database = database;
    this.#ownPath = ownPath;
    this.#timeoutMs = timeoutMs;
  }

  /** Takes the expired rows that a joining replica has deleted. */
  async keepProofs(rows: readonly ReplicaRow[]): Promise<void> {
    if (rows.length === 0) return;
    const suspects = await suspectsAmong(rows);
    this.#deleted = suspects.filter(({ evidence }) => evidence === "exited");
  }

  /** @throws StateManagerError */
  async find(): Promise<readonly Suspect[]> {
    const database = this.#database;
    const table = `${database.schema}.replicas`;
    const rows = await database.heartbeat<ReplicaRow>(
      `select ${replicaRow("greatest(renewed_at, ($2::text::json ->> id)::timestamptz)")} from ${table} where id <> $1`,
      [this.#ownPath, JSON.stringify(this.#openAt)],
      this.#timeoutMs,
    );
    this.#openAt = Object.fromEntries(rows.map(({ path, openAt }) => [path, openAt]));
    const suspects = await suspectsAmong(rows);
    const stored = new Set(rows.filter(({ hasExited }) => hasExited === true).map(({ path }) => path));
    for (const { path, evidence } of suspects) {
      if (evidence !== "exited" || stored.has(path)) continue;
      await database.heartbeat(`update ${table} set has_exited = true where id = $1`, [path], this.#timeoutMs);
    }
    return [...suspects, ...this.#deleted];
  }
}

async function suspectsAmong(rows: readonly ReplicaRow[]): Promise<readonly Suspect[]> {
  const suspects: Suspect[] = [];
  for (const row of rows) {
    const { path, renewal, failoverMs } = row;
    const evidence = await evidenceOf(row);
    if (evidence !== null) suspects.push({ path, evidence, renewal, failoverMs });
  }
  return suspects;
}

async function evidenceOf(row: ReplicaRow): Promise<Suspect["evidence"] | null> {
  if (row.hasExited === true) return "exited";
  const state = row.fingerprint === null ? "unknown" : await exitStateOf(row.fingerprint);
  if (state === "exited" && row.hasIdleSession !== true) return "exited"; // EV3
  if (row.isClosed === true) return "closed";
  return state === "unknown" ? null : "exiting";
}
