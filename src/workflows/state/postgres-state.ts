/**
 * Runs in PostgreSQL. A commit without writes of the user is one statement, shared with those of other runs.
 * A run's cursor is the generation of the server in which its writer has read or written it (WM2).
 */
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import { HELD_PREFIX, type Plan, type RunChange, type RunSummary } from "../../../machines/workflows/records.js";
import { atLeast, delay, knownOptions } from "../../base/option-checks.js";
import { Database, type DatabaseOptions } from "../../base/postgres/database.js";
import { withDatabase } from "../../base/postgres/early-open.js";
import { isLockTimeout } from "../../base/postgres/errors.js";
import { GENERATION } from "../../base/postgres/generation.js";
import { GroupCommit } from "../../base/async/group-commit.js";
import { joinTransaction } from "../../base/postgres/joined-transaction.js";
import { queryJson } from "../../base/postgres/session.js";
import { transact } from "../../base/postgres/user-transaction.js";
import { QUIET_POLL_MS } from "../../base/postgres/work-poll.js";
import { PostgresDefinitions } from "./postgres-definitions.js";
import { HeldIds } from "./postgres-held-ids.js";
import { PostgresLongQueue } from "./postgres-long-queue.js";
import { PeerCache, type SurveyAnswer, toPeer } from "./postgres-peers.js";
import { LEASE, OVERLONG, WORKFLOW_LEDGER } from "./postgres-schema.js";
import { PostgresSignals, SIGNAL_LEDGER } from "./postgres-signals.js";
import {
  type CommitRow,
  commitStatement,
  CONFLICT,
  listStatement,
  type LoadRow,
  loadStatement,
  makeWrites,
  outcomeOf,
  storedRunOf,
} from "./postgres-statements.js";
import { checkWrite, CREATION_NEEDS, transactionState } from "./postgres-transaction.js";
import {
  type Commit,
  type CommitOutcome,
  type DefinedWorkflow,
  type EndedChild,
  type EndingFilter,
  FREE_MAX,
  HELD_PAGE_MAX,
  type HeldPage,
  type HeldRun,
  type Peer,
  type ReadOptions,
  type RunQuery,
  type SqlSession,
  type StateManager,
  type StoredRun,
  type Survey,
  type TransactionState,
  type UserWrite,
} from "./state-manager.js";

export interface PostgresStateOptions extends DatabaseOptions {
  /**
   * How long a process may be silent before others take over its runs, in milliseconds by the database's clock.
   * @default 10_000
   */
  readonly leaseMs?: number;
  /** How long your own writes in one transaction may take, milliseconds; then they have failed. @default 20_000 */
  readonly writeTimeoutMs?: number;
}

export interface PostgresState extends StateManager, AsyncDisposable {
  /** Connects and checks the tables now, which otherwise the first use does. @throws StateManagerError */
  initialize(): Promise<void>;
  /** Makes or updates the tables; safe beside other processes. @throws StateManagerError */
  migrate(): Promise<void>;
  /** Closes the connections that it made. Stop the nodes that use it first. */
  close(): Promise<void>;
}

/**
 * Keeps workflows in PostgreSQL 12 or newer, by the package `pg`, which you install. All orchestrators with one
 * database and schema share its runs.
 *
 * The database must be in UTF8. A pooler in transaction mode works. A `pool` of your own needs at least two
 * connections, and your queries must not take them all, or the orchestrator loses its lease. A connection is closed if
 * it does not answer for 30 seconds, or for `writeTimeoutMs` plus one second if that is longer.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const state = postgresState({ connectionString: "postgresql://localhost/shop" });
 * const flows = workflows(node, { state });
 * ```
 */
export function postgresState(options: PostgresStateOptions = {}): PostgresState {
  knownOptions(options, ["connectionString", "pool", "schema", "autoMigrate", "leaseMs", "writeTimeoutMs"]);
  const leaseMs = Math.ceil(delay("leaseMs", options.leaseMs ?? 10_000));
  atLeast("leaseMs", leaseMs, "what a few statements take", 100);
  const writeTimeoutMs = Math.ceil(delay("writeTimeoutMs", options.writeTimeoutMs ?? 20_000));
  const database = new Database(options, WORKFLOW_LEDGER, writeTimeoutMs);
  return withDatabase(new StateInPostgres(database, { leaseMs, writeTimeoutMs }), database);
}

/** Rows of one statement, unless a single commit has more: a small run does not wait for a wide one. */
const ROWS_MAX = 200;

/** How long the creation of a run waits for a lock before its id is suspected of being held. */
const CREATION_LOCK_MS = 25;

const isCreation = ({ change }: Commit): boolean => change.version === 1;

class StateInPostgres implements PostgresState {
  readonly retention = {};
  readonly leaseMs: number;
  readonly signals: PostgresSignals;
  readonly longQueue: PostgresLongQueue;
  readonly #database: Database;
  readonly #s: string;
  readonly #writeTimeoutMs: number;
  readonly #definitions: PostgresDefinitions;
  readonly #heldIds: HeldIds;
  readonly #peers: PeerCache;
  readonly #group = new GroupCommit<Commit, CommitOutcome>({
    lanes: 3,
    shareOf: ({ change }) => (2 + change.steps.length + (change.plan?.definition.steps.length ?? 0) / 10) / ROWS_MAX,
    write: (commits) => this.#writeUnlessHeld(commits),
  });
  readonly #withWrites: GroupCommit<Commit, CommitOutcome>;

  constructor(database: Database, { leaseMs, writeTimeoutMs }: { leaseMs: number; writeTimeoutMs: number }) {
    this.#writeTimeoutMs = writeTimeoutMs;
    this.#database = database;
    this.#s = database.schema;
    this.leaseMs = leaseMs;
    this.signals = new PostgresSignals(database);
    this.longQueue = new PostgresLongQueue(database);
    this.#heldIds = new HeldIds(database);
    this.#peers = new PeerCache(leaseMs);
    this.#definitions = new PostgresDefinitions(this.#s, (statement, values) => database.rows(statement, values));
    this.#withWrites = new GroupCommit({
      // Users' slow writes must leave connections for other runs.
      lanes: Math.min(5, Math.ceil(database.connectionsMax / 2)),
      shareOf: () => 1,
      write: (commits) => Promise.all(commits.map((commit) => this.#transact(commit))),
    });
  }

  initialize(): Promise<void> {
    return this.#database.open();
  }

  async migrate(): Promise<void> {
    await this.#database.migrate();
    await this.#database.migrate(SIGNAL_LEDGER);
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  checkWrite(write: UserWrite): void {
    checkWrite(write);
  }

  commit(commit: Commit): Promise<CommitOutcome> {
    this.#database.poll.announceWork();
    return (commit.writes.length === 0 ? this.#group : this.#withWrites).add(commit);
  }

  async inTransaction(session: SqlSession): Promise<TransactionState> {
    const joined = await joinTransaction(this.#database, session, CREATION_NEEDS);
    await this.#database.openOn(joined);
    return transactionState(this.#s, joined, session);
  }

  async load(id: string, { isForWrite = false }: ReadOptions = {}): Promise<StoredRun | null> {
    const [row] = await this.#database.rows<LoadRow>(loadStatement(this.#s, isForWrite), [id]);
    return storedRunOf(row as LoadRow);
  }

  async changes(
    id: string,
    { from, to }: { from: number; to: number },
    { isForWrite = false }: ReadOptions = {},
  ): Promise<readonly RunChange[]> {
    const onPrimary = isForWrite ? `and (select ${GENERATION}) is not null` : "";
    const rows = await this.#database.rows<[RunChange, Plan | null]>(
      `select json_build_array(change, plan)::text as json from ${this.#s}.workflow_state_history
       where workflow_id = $1 and version between $2::bigint and $3::bigint ${onPrimary} order by version`,
      [id, from, to],
    );
    return rows.map(([change, plan]) => (plan === null ? change : Object.assign(change, { plan })));
  }

  async reserve(id: string, { from, to }: { from: string | null; to: string | null }): Promise<string | null> {
    const [row] = await this.#database.rows<[string | null]>(
      `update ${this.#s}.workflow_states set reserved_by = case when reserved_by is null or reserved_by = $2 then $3 else reserved_by end
       where workflow_id = $1 returning json_build_array(reserved_by)::text as json`,
      [id, from, to],
    );
    return row === undefined ? to : row[0];
  }

  list(query: RunQuery): Promise<readonly RunSummary[]> {
    return this.#database.rows<RunSummary>(...listStatement(this.#s, query));
  }

  /**
   * No table lists what was written since a poll: `ended_ms` is by the writer's clock, and a deleted run leaves no row. So
   * the server checks each id, but reads no summary. The index of unfinished runs can serve that check.
   */
  endingFilter(): EndingFilter {
    const statement = `select to_json(id)::text as json from unnest(string_to_array($1, E'\\n')) id
      where not exists (select from ${this.#s}.workflow_states
        where workflow_id = id and status not in ('completed', 'failed', 'cancelled'))`;
    return { next: (awaited) => this.#database.rows<string>(statement, [[...awaited.elsewhere()].join("\n")]) };
  }

  /** The subquery keeps the planner from walking the primary key through all runs. */
  async held(holders: readonly string[], after: string): Promise<HeldPage> {
    const runs = await this.#database.rows<HeldRun>(
      `select json_build_object('id', workflow_id, 'version', version, 'holder', summary->'hold'->>'holder')::text as json
      from (select workflow_id, version, summary from ${this.#s}.workflow_states
        where waits_for <> '[]' and waits_for ?| $1::text[] offset 0) held
      where workflow_id > $2 order by workflow_id limit ${HELD_PAGE_MAX}`,
      [holders.map((holder) => HELD_PREFIX + holder), after],
    );
    return { runs, next: runs[HELD_PAGE_MAX - 1]?.id ?? null };
  }

  async delete(id: string, version: number): Promise<boolean> {
    return (await this.#deleteWhere("workflow_id = $1 and version = $2", [id, version])).length > 0;
  }

  deleteChildless(runs: readonly RunSummary[]): Promise<readonly string[]> {
    const table = `${this.#s}.workflow_states`;
    return this.#deleteWhere(
      `workflow_id = any(array(select workflow_id from ${table} w
         where ${AT_VERSIONS} and not exists (select from ${table} c where c.parent_id = w.workflow_id) for update skip locked))`,
      versionsOf(runs),
    );
  }

  define(definition: DefinedWorkflow, format = 1): Promise<boolean> {
    return this.#definitions.define(definition, format);
  }

  definitions(name: string, which: number | "latest" | "all"): Promise<readonly DefinedWorkflow[]> {
    return this.#definitions.definitions(name, which);
  }

  deployed(name: string): Promise<DefinedWorkflow | undefined> {
    return this.#definitions.deployed(name);
  }

  markDeployed(workflow: Required<WorkflowName>): Promise<void> {
    return this.#definitions.markDeployed(workflow);
  }

  survey(peer: Peer, nowMs: number): Promise<Survey> {
    return this.#peers.survey(peer, (request) => this.#askSurvey(peer.id, request, nowMs));
  }

  async #askSurvey(id: string, request: string, nowMs: number): Promise<SurveyAnswer | null> {
    const { leaseMs } = this;
    const leases = `${this.#s}.workflow_orchestrators`;
    const probe = this.signals.probe();
    const database = this.#database;
    const values = [id, request, leaseMs, nowMs];
    const isBusy = database.poll.isQuietIn(LOOKAHEAD_MS) ? isBusyAt(this.#s, `$4::bigint + ${LOOKAHEAD_MS}`) : "false";
    const [generation, survey, hasClockGoneBack, signals, hasRuns] = await database.poll.ask<SurveyRow>({
      database,
      expression: `json_build_array(${GENERATION}, ${this.#s}.workflow_survey($1, $2, $3, $4, ${FREE_MAX}),
         exists (select from ${leases} where ${OVERLONG}), ${probe.expression}, ${isBusy})`,
      values,
      alone: (statement) => database.heartbeat(statement, values),
    });
    if (survey === null) return null;
    const hasSignals = probe.read(signals);
    const hasWork = hasRuns === true || survey.free.length > 0 || survey.endedChildren.length > 0;
    if (hasWork || leaseMs < QUIET_LEASE_MIN_MS) database.poll.stayActive();
    if (hasClockGoneBack)
      await this.#database.heartbeat(
        `update ${leases} set alive_until = now() + ${LEASE} where id in (select id from ${leases} where ${OVERLONG} for update skip locked)`,
        [],
      );
    return { ...survey, generation, ...(hasSignals && { hasSignals }) };
  }

  nextPoll(signal: AbortSignal): Promise<void> {
    return this.#database.poll.next(signal);
  }

  async acknowledge(children: readonly EndedChild[]): Promise<void> {
    const table = `${this.#s}.workflow_states`;
    await this.#database.rows(
      `update ${table} set is_unreported = false
       where workflow_id = any(array(select workflow_id from ${table} where ${AT_VERSIONS} for update skip locked))`,
      versionsOf(children),
    );
  }

  async peers(): Promise<readonly Peer[]> {
    const stored = await this.#database.rows<Peer>(
      `select peer::text as json from ${this.#s}.workflow_orchestrators where alive_until > now()`,
    );
    return stored.map(toPeer);
  }

  async leave(peer: string): Promise<void> {
    this.#peers.forget(peer);
    await this.#database.heartbeat(`delete from ${this.#s}.workflow_orchestrators where id = $1`, [peer]);
  }

  #deleteWhere(condition: string, values: unknown[]): Promise<readonly string[]> {
    const its = "where workflow_id = any(array(select workflow_id from runs))";
    return this.#database.rows<string>(
      `with runs as (delete from ${this.#s}.workflow_states where ${condition} returning workflow_id),
         steps as (delete from ${this.#s}.task_states ${its}), history as (delete from ${this.#s}.workflow_state_history ${its})
       select to_json(workflow_id)::text as json from runs`,
      values,
    );
  }

  /** A user's open transaction holds up only the commits for its own ids, and those wait without a connection. */
  async #writeUnlessHeld(commits: readonly Commit[]): Promise<readonly CommitOutcome[]> {
    const ids = commits.filter(isCreation).map(({ summary }) => summary.id);
    try {
      return await this.#writeGroup(commits);
    } catch (error) {
      if (ids.length === 0 || !isLockTimeout(error)) throw error;
    }
    const held = await this.#heldIds.among(ids);
    const rest = commits.filter(({ summary }) => !held.has(summary.id));
    const outcomes = rest.length === 0 ? [] : await this.#writeUnlessHeld(rest);
    return commits.map((commit) => outcomes[rest.indexOf(commit)] ?? this.#held(commit));
  }

  #held({ summary }: Commit): CommitOutcome {
    return { type: "conflict", released: (signal) => this.#heldIds.released(summary.id, signal) };
  }

  /** Commits of different generations meet only just after a restart, and are then written one by one. */
  async #writeGroup(commits: readonly Commit[]): Promise<readonly CommitOutcome[]> {
    const expected = commits.find(({ cursor }) => cursor !== null)?.cursor ?? null;
    if (commits.every(({ cursor }) => cursor === null || cursor === expected)) {
      const lockMs = commits.some(isCreation) ? CREATION_LOCK_MS : undefined;
      const [row] = (await this.#database.rows(...commitStatement(this.#s, commits, expected, lockMs))) as [CommitRow];
      if (row[1] !== null || commits.length === 1) return commits.map((_, place) => outcomeOf(row, place));
    }
    return (await Promise.all(commits.map((commit) => this.#writeUnlessHeld([commit])))).flat();
  }

  async #write(session: SqlSession, commit: Commit, lockMs?: number): Promise<CommitOutcome> {
    const [row] = (await queryJson(session, ...commitStatement(this.#s, [commit], commit.cursor, lockMs))) as [
      CommitRow,
    ];
    return outcomeOf(row, 0);
  }

  async #transact(commit: Commit): Promise<CommitOutcome> {
    let written = CONFLICT;
    const write = async (session: SqlSession): Promise<CommitOutcome> => {
      if (!isCreation(commit)) return this.#write(session, commit);
      try {
        return await this.#write(session, commit, CREATION_LOCK_MS);
      } catch (error) {
        if (isLockTimeout(error)) return this.#held(commit);
        throw error;
      }
    };
    const outcome = await transact(this.#database, {
      timeoutMs: this.#writeTimeoutMs,
      userWrites: (session) => makeWrites(session, commit.writes),
      ownWrite: async (session) => (written = await write(session)).type === "committed",
    });
    if (outcome.type === "refused") return outcome;
    return outcome.type === "committed" || written.type === "conflict" ? written : CONFLICT;
  }
}

type SurveyRow = [
  generation: string,
  survey: SurveyAnswer | null,
  hasClockGoneBack: boolean,
  signals: unknown,
  isBusy: unknown,
];

/** The survey renews the lease, so a shorter one does not let the poll become quiet. */
const QUIET_LEASE_MIN_MS = 4 * QUIET_POLL_MS;
/** A quiet poll becomes active this long before a run's timer is due, so that the timer is no later than otherwise. */
const LOOKAHEAD_MS = 2 * QUIET_POLL_MS;

/** Whether any run has an owner, who may leave it, or is due by `untilMs`. Each `min` reads one index entry. */
function isBusyAt(s: string, untilMs: string): string {
  const runs = `from ${s}.workflow_states`;
  return `coalesce((select min(owner) ${runs}), (select min(owner_2) ${runs})) is not null
    or (select min(coalesce(queue_ms, due_ms)) ${runs} where owner is null and owner_2 is null) <= ${untilMs}`;
}

/** Selects the runs that `versionsOf` lists, if they are still at those versions. */
const AT_VERSIONS = "workflow_id = any($1) and version = ($2::integer[])[array_position($1, workflow_id)]";

function versionsOf(runs: readonly { readonly id: string; readonly version: number }[]): unknown[] {
  return [runs.map(({ id }) => id), runs.map(({ version }) => version)];
}
