/** Runs in PostgreSQL. A commit without writes of the user is one statement, shared with those of other runs. */
import type { Plan, RunChange, RunSummary, StepRecord } from "../../../machines/workflows/records.js";
import { InvalidOptionError, WaitTimeoutError } from "../../errors.js";
import { codeOf, propertyOf } from "../../mishaps.js";
import { atLeast, delay, known, record } from "../../option-checks.js";
import { GroupCommit } from "./group-commit.js";
import { Database, type DatabaseOptions } from "./postgres-database.js";
import { commitStatement, listStatement } from "./postgres-statements.js";
import {
  type Commit,
  type CommitOutcome,
  type DefinedWorkflow,
  FREE_MAX,
  type Peer,
  type RunQuery,
  type SqlSession,
  type StateManager,
  type StoredRun,
  type Survey,
  type UserWrite,
} from "./state-manager.js";

export interface PostgresStateOptions extends DatabaseOptions {
  /** After so long without a word of an orchestrator others take its runs, milliseconds by the database's clock. @default 10_000 */
  readonly leaseMs?: number;
  /** How long your own writes in one transaction may take, milliseconds; then they have failed. @default 20_000 */
  readonly writeTimeoutMs?: number;
}

export interface PostgresState extends StateManager, AsyncDisposable {
  /** Connects and checks the tables now, which otherwise the first use does. @throws StateManagerError */
  initialize(): Promise<void>;
  /** Makes or updates the tables; safe beside other processes, older ones too. @throws StateManagerError */
  migrate(): Promise<void>;
  /** Closes the connections that it made. Stop the nodes that use it first. */
  close(): Promise<void>;
}

/**
 * Keeps workflows in PostgreSQL 12 or newer, by the package `pg`, which you install. All orchestrators with one database and schema share its runs.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const state = postgresState({ connectionString: "postgresql://localhost/shop" });
 * const flows = workflows(node, { state });
 * ```
 */
export function postgresState(options: PostgresStateOptions = {}): PostgresState {
  known("options", record("options", options), [
    "connectionString",
    "pool",
    "schema",
    "autoMigrate",
    "leaseMs",
    "writeTimeoutMs",
  ]);
  const leaseMs = Math.ceil(delay("leaseMs", options.leaseMs ?? 10_000));
  atLeast("leaseMs", leaseMs, "what a few statements take", 100);
  const writeTimeoutMs = Math.ceil(delay("writeTimeoutMs", options.writeTimeoutMs ?? 20_000));
  return new StateInPostgres(new Database(options, writeTimeoutMs), { leaseMs, writeTimeoutMs });
}

/** Rows of one statement, unless a single commit has more: a small run does not wait for a wide one. */
const ROWS_MAX = 200;
/** No fault of a write: a serialization failure, a deadlock, a primary that has become a standby, a full disk. */
const TRANSIENT: ReadonlySet<string> = new Set(["40001", "40P01", "25006", "53100"]);

const COMMITTED: CommitOutcome = { type: "committed", cursor: null };
const CONFLICT: CommitOutcome = { type: "conflict" };

class StateInPostgres implements PostgresState {
  readonly retention = {};
  readonly leaseMs: number;
  readonly #database: Database;
  readonly #s: string;
  readonly #writeTimeoutMs: number;
  readonly #group = new GroupCommit<Commit>({
    lanes: 3,
    shareOf: ({ change }) => (2 + change.steps.length + (change.plan?.definition.steps.length ?? 0) / 10) / ROWS_MAX,
    write: (commits) => this.#database.use((session) => this.#write(session, commits)),
  });
  /** Fewer than a pool has connections: users' slow writes must not keep an orchestrator from saying that it lives. */
  readonly #withWrites = new GroupCommit<Commit>({
    lanes: 5,
    shareOf: () => 1,
    write: (commits) => this.#database.use((session) => this.#transact(session, commits)).catch(refusedIfOverdue),
  });

  constructor(database: Database, { leaseMs, writeTimeoutMs }: { leaseMs: number; writeTimeoutMs: number }) {
    this.#writeTimeoutMs = writeTimeoutMs;
    this.#database = database;
    this.#s = database.schema;
    this.leaseMs = leaseMs;
  }

  initialize(): Promise<void> {
    return this.#database.open();
  }

  migrate(): Promise<void> {
    return this.#database.migrate();
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  checkWrite(write: UserWrite): void {
    if (typeof write === "function" || typeof propertyOf(write, "text") === "string") return;
    throw new InvalidOptionError("write", write, "{ text, values } or a function: the state is in PostgreSQL");
  }

  commit(commit: Commit): Promise<CommitOutcome> {
    return (commit.writes.length === 0 ? this.#group : this.#withWrites).add(commit);
  }

  async load(id: string): Promise<StoredRun | null> {
    const history = `from ${this.#s}.workflow_state_history h where h.workflow_id = $1 and h.version`;
    const [row] = await this.#database.rows<{
      summary: RunSummary;
      plan: Plan;
      change: RunChange;
      steps: StepRecord[] | null;
    }>(
      `select summary, (select plan ${history} = w.plan_version), (select change ${history} = w.version),
         (select json_agg(state) from ${this.#s}.task_states where workflow_id = $1) as steps
       from ${this.#s}.workflow_states w where workflow_id = $1`,
      [id],
    );
    if (row === undefined) return null;
    return {
      summary: row.summary,
      plan: row.plan,
      steps: row.steps ?? [],
      recalls: row.change.recalls ?? [],
      cursor: null,
    };
  }

  async changes(id: string, { from, to }: { from: number; to: number }): Promise<readonly RunChange[]> {
    const rows = await this.#database.rows<{ change: RunChange; plan: Plan | null }>(
      `select change, plan from ${this.#s}.workflow_state_history
       where workflow_id = $1 and version between $2::bigint and $3::bigint order by version`,
      [id, from, to],
    );
    return rows.map(({ change, plan }) => (plan === null ? change : Object.assign(change, { plan })));
  }

  async reserve(id: string, { from, to }: { from: string | null; to: string | null }): Promise<string | null> {
    const [row] = await this.#database.rows<{ holder: string | null }>(
      `update ${this.#s}.workflow_states set reserved_by = case when reserved_by is null or reserved_by = $2 then $3 else reserved_by end
       where workflow_id = $1 returning reserved_by as holder`,
      [id, from, to],
    );
    return row === undefined ? to : row.holder;
  }

  async list(query: RunQuery): Promise<readonly RunSummary[]> {
    return (await this.#database.rows<{ summary: RunSummary }>(...listStatement(this.#s, query))).map(
      ({ summary }) => summary,
    );
  }

  async delete(id: string, version: number): Promise<boolean> {
    const its = "where workflow_id = $1 and exists (select from run)";
    const rows = await this.#database.rows(
      `with run as (delete from ${this.#s}.workflow_states where workflow_id = $1 and version = $2 returning 1),
         steps as (delete from ${this.#s}.task_states ${its}), history as (delete from ${this.#s}.workflow_state_history ${its})
       select from run`,
      [id, version],
    );
    return rows.length > 0;
  }

  async define(definition: DefinedWorkflow): Promise<boolean> {
    const rows = await this.#database.rows(
      `insert into ${this.#s}.workflow_definitions (name, version, definition) values ($1, $2, $3) on conflict do nothing returning 1`,
      [definition.name, definition.version, JSON.stringify(definition)],
    );
    return rows.length > 0;
  }

  async definitions(name: string, which: number | "latest" | "all"): Promise<readonly DefinedWorkflow[]> {
    const rows = await this.#database.rows<{ definition: DefinedWorkflow }>(
      `select definition from ${this.#s}.workflow_definitions where name = $1 and version = coalesce($2::bigint, version) order by version desc limit $3`,
      [name, typeof which === "number" ? which : null, which === "all" ? null : 1],
    );
    return rows.map(({ definition }) => definition);
  }

  async survey(peer: Peer, nowMs: number): Promise<Survey> {
    const [peers, runs] = [`${this.#s}.workflow_orchestrators`, `${this.#s}.workflow_states`];
    const [row] = await this.#database.rows<Survey>(
      `with said as (
         insert into ${peers} (id, peer, alive_until) select $1, $2, now() + $3 * interval '1 ms'
         where not exists (select from ${peers} where id = $1 and peer = $2 and alive_until > now() + $3 * interval '0.9 ms')
         on conflict (id) do update set peer = excluded.peer, alive_until = excluded.alive_until),
       forgotten as (delete from ${peers} where id <> $1 and alive_until < now() - interval '1 hour'),
       others as (select id, peer from ${peers} where id <> $1 and alive_until > now()),
       owned as (select workflow_id as id, version from ${runs} where owner = $1),
       free as (
         (select workflow_id as id, owner from ${runs} where owner <> $1 and owner not in (select id from others) limit ${FREE_MAX})
         union all (select workflow_id, owner from ${runs} where owner is null and due_ms <= $4 order by due_ms limit ${FREE_MAX}))
       select (select coalesce(json_agg(peer), '[]') from others) as peers, (select coalesce(json_agg(owned), '[]') from owned) as owned,
         (select coalesce(json_agg(free), '[]') from free) as free`,
      [peer.id, JSON.stringify(peer), this.leaseMs, nowMs],
    );
    return { ...(row as Survey), peers: [peer, ...(row as Survey).peers] };
  }

  async peers(): Promise<readonly Peer[]> {
    const rows = await this.#database.rows<{ peer: Peer }>(
      `select peer from ${this.#s}.workflow_orchestrators where alive_until > now()`,
    );
    return rows.map(({ peer }) => peer);
  }

  async leave(peer: string): Promise<void> {
    await this.#database.rows(`delete from ${this.#s}.workflow_orchestrators where id = $1`, [peer]);
  }

  async #write(session: SqlSession, commits: readonly Commit[]): Promise<readonly CommitOutcome[]> {
    const { rows } = await session.query(...commitStatement(this.#s, commits));
    return (rows[0] as { won: boolean[] }).won.map((isWon) => (isWon ? COMMITTED : CONFLICT));
  }

  /**
   * Ours comes last: the run is locked briefly, and it fails after an error that a user's function has swallowed. The locks of a process that
   * stands still end soon after its time.
   */
  async #transact(session: SqlSession, commits: readonly Commit[]): Promise<readonly CommitOutcome[]> {
    const { silenceMs } = this.#database;
    // A server does not notice that a connection is closed while its statement waits for a lock.
    await session.query(
      `begin; set local idle_in_transaction_session_timeout = ${silenceMs}; set local lock_timeout = ${Math.min(this.#writeTimeoutMs + 500, silenceMs)}`,
    );
    try {
      await withinTime(makeWrites(session, commits), this.#writeTimeoutMs);
      const outcomes = await this.#write(session, commits).catch(conflictIfLocked);
      await session.query(outcomes.includes(CONFLICT) ? "rollback" : "commit");
      return outcomes;
    } catch (error) {
      if (TRANSIENT.has(codeOf(error)) || error instanceof WaitTimeoutError) throw error;
      // If the connection answers, the error was not its loss.
      await session.query("rollback").catch(() => Promise.reject(error as Error));
      return [{ type: "refused", error }];
    }
  }
}

async function makeWrites(session: SqlSession, commits: readonly Commit[]): Promise<void> {
  for (const write of commits.flatMap(({ writes }) => writes)) {
    if (typeof write === "function") await write(session);
    else if ("text" in write) await session.query(write.text, [...(write.values ?? [])]);
  }
}

function withinTime(writing: Promise<void>, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new WaitTimeoutError("the end of your writes (writeTimeoutMs)", timeoutMs)),
      timeoutMs,
    );
    writing.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

/** Another writer has had the run's row for all that time: no fault of the user's writes. */
function conflictIfLocked(error: unknown): readonly CommitOutcome[] {
  if (codeOf(error) === "55P03") return [CONFLICT];
  throw error;
}

/** Their connection is closed by now, so that they cannot go on in another one's transaction. */
function refusedIfOverdue(error: unknown): readonly CommitOutcome[] {
  const cause = propertyOf(error, "cause");
  if (cause instanceof WaitTimeoutError) return [{ type: "refused", error: cause }];
  throw error;
}
