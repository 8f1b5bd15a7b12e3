/**
 * The connections to PostgreSQL. They are opened at the first use, which also brings the schema up to date.
 *
 * PG1. A heartbeat never waits behind work: it has its own connection, or the one that work leaves free in a user's pool.
 * PG2. The library's own statements run at read committed, whatever the application's default is.
 * PG3. A connection whose statement was given up is closed, also in a user's pool.
 * PG4. A statement that was given up does not go on waiting for a lock in the server.
 * PG5. A commit that was given up counts as a connection while the server keeps it waiting.
 * PG6. A write through `rows` is on disk when it is answered, whatever `synchronous_commit` is.
 */
import { setTimeout as pause } from "node:timers/promises";
import { InvalidOptionError, StateManagerError } from "../errors.js";
import { codeOf, propertyOf, textOf } from "../mishaps.js";
import { DELAY_MAX_MS, flag } from "../option-checks.js";
import { unwrapSetting } from "../text-input.js";
import { AbandonedStatements } from "./abandoned-statements.js";
import { shareState, stateOfUrl } from "./address-state.js";
import { Checkout } from "./checkout.js";
import { CLIENT_TIMEOUT_MS, clientTimeoutOf, setClientTimeout } from "./client-timeout.js";
import { ConnectionLimit, limitOf } from "./connection-limit.js";
import { serverUrlsOf } from "./connection-url.js";
import { DatabaseHost } from "./database-host.js";
import { withDurableCommit } from "./durable-commit.js";
import { isLockTimeout, markFailedLogin, secretsIn, toStateError } from "./errors.js";
import { FailoverPool } from "./failover-pool.js";
import { heartbeatPoolOf } from "./kept-connection.js";
import { type DatabaseIdentity, IDENTITY, identityOf, isSameIdentity } from "./identity.js";
import { LOGIN_MS, loginsOf } from "./logins.js";
import { LongRead, type LongReadLimits } from "./long-read.js";
import { type Ledger, migrate, missingMigrations, rejectUnmigrated } from "./migrations.js";
import { OptionalObjects } from "./optional-objects.js";
import { type SchemaReports, schemaReportsOf, warnOfIncompleteSchema } from "./schema-reports.js";
import { quotedSchema, warnOfSchemaInUrl } from "./schema-name.js";
import { queryJson, type SqlPool, type SqlSession } from "./session.js";
import { type WorkPoll, workPollOf } from "./work-poll.js";

export interface DatabaseOptions {
  /** The database's URL, such as `postgresql://localhost/shop`. @default what PGHOST, PGDATABASE and the like say */
  readonly connectionString?: string;
  /** Your own pool instead. It is never closed, and one of its connections is left for heartbeats. @default a pool of 10 */
  readonly pool?: SqlPool;
  /** The schema of the tables: lowercase letters, digits and `_`. @default "fractal_tree" */
  readonly schema?: string;
  /** Creates and updates the tables at the first use. Without it, your deployment calls `migrate()`. @default true */
  readonly autoMigrate?: boolean;
}

type Lane = "work" | "heartbeat";
type Work<Result> = (session: Checkout) => Promise<Result>;

/** Finds a vanished server during a statement that has no time limit. The kernel's default is two hours. */
const KEEPALIVE_MS = 30_000;
const SILENCE_MIN_MS = 30_000;
/** Between two attempts to create the optional objects. */
const COMPLETION_PAUSE_MS = 5_000;
/** A build that fails this often is left to the next start. Attempts that a lock has blocked do not count. */
const COMPLETION_FAILURES_MAX = 3;

const ignore = (): void => {};

export class Database {
  /** Quoted. */
  readonly schema: string;
  /** After this time a statement without an answer is given up, and so is a transaction without a statement. */
  readonly silenceMs: number;
  readonly poll: WorkPoll;
  readonly #options: DatabaseOptions;
  readonly #ledger: Ledger;
  readonly #clientTimeoutMs: number;
  readonly #optional: OptionalObjects;
  readonly #reports: SchemaReports | undefined;
  readonly #closed = new AbortController();
  readonly #limit: ConnectionLimit;
  /** Long reads leave most connections to the commits. */
  readonly #longReads: ConnectionLimit;
  readonly #abandoned: AbandonedStatements;
  readonly #pools: { [Name in Lane]?: Promise<SqlPool> } = {};
  #opening: Promise<void> | null = null;
  #openingEarly: Promise<boolean> | null = null;
  #closing: Promise<void> | null = null;
  #identity: DatabaseIdentity | undefined;
  #identifying: Promise<DatabaseIdentity | undefined> | null = null;
  #identifyingAnew: Promise<DatabaseIdentity | undefined> | null = null;
  #isOpen = false;
  #connections = 0;
  /** The default isolation level is above read committed, so each statement needs an explicit transaction. */
  #isStrict = false;

  /** A lower `silenceMinMs` suits a user whose statements are all short. It does not apply to migrations. */
  constructor(
    options: DatabaseOptions,
    ledger: Ledger,
    writeTimeoutMs: number,
    silenceMinMs = SILENCE_MIN_MS,
    clientTimeoutMs: number = CLIENT_TIMEOUT_MS,
  ) {
    const { schema = "fractal_tree", autoMigrate = true } = options;
    checkAddress(options);
    if (options.schema === undefined) warnOfSchemaInUrl(options.connectionString ?? "");
    this.schema = quotedSchema(schema);
    this.silenceMs = Math.min(Math.max(silenceMinMs, writeTimeoutMs + 1_000), DELAY_MAX_MS);
    this.#options = { ...options, autoMigrate: flag("autoMigrate", autoMigrate) };
    this.#ledger = ledger;
    this.#clientTimeoutMs = options.pool === undefined ? Math.ceil(clientTimeoutMs) : clientTimeoutOf(options.pool);
    this.#optional = new OptionalObjects(this.schema, ledger.optional);
    this.#reports = schemaReportsOf(options.pool);
    this.poll = workPollOf(options.pool);
    this.#limit = limitOf(options.pool);
    this.#abandoned = new AbandonedStatements((work) => this.#connected("follow-up", work), this.#limit);
    this.#longReads = new ConnectionLimit(Math.ceil(this.#limit.max / 3));
  }

  /** How many connections work may use at a time. */
  get connectionsMax(): number {
    return this.#limit.max;
  }

  /** Whether `open` has succeeded, so that the address and the credentials were right then. */
  get hasOpened(): boolean {
    return this.#isOpen;
  }

  /** Whether `startApp` has created it, and so logs its problems. */
  get isOfApp(): boolean {
    return this.#reports !== undefined;
  }

  /** As `open` or `identify` has last read it. */
  get identity(): DatabaseIdentity | undefined {
    return this.#identity;
  }

  /** Reads the identity again. Calls that overlap share a statement. */
  identify(): Promise<DatabaseIdentity | undefined> {
    return (this.#identifying ??= this.#readIdentity().finally(() => (this.#identifying = null)));
  }

  /** As `identify`, but finds a new server: an open connection stays with the old one when the address moves. */
  identifyAnew(): Promise<DatabaseIdentity | undefined> {
    return (this.#identifyingAnew ??= this.#findServer().finally(() => (this.#identifyingAnew = null)));
  }

  /** Checks the server and the schema once. After a failure, the next call tries again. */
  open(): Promise<void> {
    return (this.#opening ??= this.#open().catch((error) => {
      this.#opening = null;
      throw error;
    }));
  }

  /** As `open` if no migration is missing, and resolves with whether it is open. It leaves failures to `open`. */
  openIfMigrated(): Promise<boolean> {
    if (this.#opening !== null) return Promise.resolve(this.#isOpen);
    const check = async (session: Checkout): Promise<boolean> => {
      if ((await missingMigrations(session, this.schema, this.#ledger)) === 0) await this.#check(session);
      return this.#isOpen;
    };
    this.#openingEarly ??= this.#connected("heartbeat", check, this.#closed.signal).catch(() => false);
    return this.#openingEarly;
  }

  /** As `open`, but on the caller's connection if the schema is up to date: the caller may hold the pool's last one. */
  async openOn(session: SqlSession): Promise<void> {
    if (!this.#isOpen && (await missingMigrations(session, this.schema, this.#ledger)) > 0) await this.open();
  }

  /** Whether any migration has been applied to the schema. It applies none. */
  async hasTables(): Promise<boolean> {
    const missing = await this.#limited((session) => missingMigrations(session, this.schema, this.#ledger));
    return missing < this.#ledger.migrations.length;
  }

  migrate(ledger: Ledger = this.#ledger): Promise<void> {
    return this.#limited(async (session) => {
      await this.#migrate(session, ledger);
      if (ledger !== this.#ledger) return;
      await this.#optional.complete(session.limitedTo(DELAY_MAX_MS), { signal: this.#closed.signal });
    });
  }

  /** Checks a further ledger as `open` checks the first, for the tables of a feature that not every user needs. */
  include(ledger: Ledger): Promise<void> {
    return this.use((session) => this.#update(session, ledger));
  }

  /**
   * Runs one statement as `queryJson` does, in a transaction of its own. `onSend` is called once there is a connection:
   * after a failure without that call, the statement has certainly not run. `signal` gives the statement up (PG3).
   */
  async rows<Row>(
    statement: string,
    values: unknown[] = [],
    onSend: () => void = ignore,
    signal?: AbortSignal,
  ): Promise<Row[]> {
    await this.open();
    const work = (session: Checkout): Promise<Row[]> => {
      onSend();
      return this.#labelled<Row>(session, withDurableCommit(statement), values); // PG6
    };
    return this.#limited(work, signal);
  }

  /** As `rows`, for a read that may take as long as its caller waits. The server stops it when the caller gives up. */
  async longRead<Row>(statement: string, values: unknown[], limits: LongReadLimits): Promise<Row[]> {
    const read = new LongRead(limits);
    await this.open();
    await this.#longReads.acquire();
    try {
      return await this.#limited((session) => read.run<Row>(session, statement, values, this.silenceMs), limits.signal);
    } finally {
      if (read.needsCancel) await this.#limited((session) => read.cancel(session)).catch(ignore);
      this.#longReads.release();
    }
  }

  /** As `rows`, for the statement that renews a lease (PG1). */
  async heartbeat<Row>(statement: string, values: unknown[], timeoutMs?: number): Promise<Row[]> {
    await this.open();
    const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    return this.#connected("heartbeat", (session) => this.#labelled<Row>(session, statement, values), signal);
  }

  /** Lends a connection to `work`. After an error it is closed, which ends its transaction. */
  async use<Result>(work: Work<Result>): Promise<Result> {
    await this.open();
    return this.#limited(work);
  }

  /** As `use`, but neither waits for `open` nor migrates. `close` gives it up. */
  peek<Result>(work: Work<Result>): Promise<Result> {
    return this.#limited(work, this.#closed.signal);
  }

  /** As `use`, for work that no caller waits for. Its statements have no time limit, and `close` gives them up. */
  inBackground(work: (session: SqlSession) => Promise<void>): Promise<void> {
    return this.#limited((session) => work(session.limitedTo(DELAY_MAX_MS)), this.#closed.signal);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    const end = (creation: Promise<SqlPool>): Promise<void> => creation.then((pool) => pool.end(), ignore);
    await (this.#closing ??= Promise.all(Object.values(this.#pools).map(end)).then(ignore));
  }

  async #readIdentity(): Promise<DatabaseIdentity | undefined> {
    [this.#identity] = await this.heartbeat<DatabaseIdentity>(`select ${IDENTITY}::text as json`, []);
    return this.#identity;
  }

  /** A pool lends its open connections first. Closes those to the known server, until one leads elsewhere or is new. */
  async #findServer(): Promise<DatabaseIdentity | undefined> {
    const known = this.identity;
    for (let open = Number(propertyOf(this.#options.pool, "totalCount")) || 1; open > 0; open--) {
      const checkout = await this.#connect("heartbeat", undefined);
      const found = await identityOf(checkout).catch(() => undefined);
      const hasMoved = found !== undefined && !isSameIdentity(known, found);
      checkout.release(!hasMoved);
      if (hasMoved) return (this.#identity = found);
    }
    return this.#readIdentity();
  }

  async #update(session: Checkout, ledger: Ledger): Promise<void> {
    const missing = await missingMigrations(session, this.schema, ledger);
    if (missing === 0) return;
    if (this.#options.autoMigrate !== true) await rejectUnmigrated(session, this.schema, ledger, missing);
    await this.#migrate(session, ledger);
  }

  async #open(): Promise<void> {
    if (this.#openingEarly !== null && (await this.#openingEarly)) return;
    await this.#connected("heartbeat", async (session) => {
      await this.#update(session, this.#ledger);
      await this.#check(session);
    });
  }

  async #check(session: Checkout): Promise<void> {
    const [[level, identity]] = (await queryJson(
      session,
      `select json_build_array(current_setting('transaction_isolation'), ${IDENTITY})::text as json`,
    )) as [[string, DatabaseIdentity]];
    this.#identity = identity;
    this.#isStrict = level !== "read committed";
    const { isComplete, taken } = await this.#optional.inspect(session);
    this.#isOpen = true;
    for (const message of taken) this.#warn(message);
    if (!isComplete) void this.#complete();
  }

  #migrate(checkout: Checkout, ledger: Ledger): Promise<void> {
    const reports = this.#reports;
    const limitMs = this.#options.pool === undefined ? Math.max(SILENCE_MIN_MS, this.silenceMs) : DELAY_MAX_MS;
    return migrate(checkout.limitedTo(limitMs), this.schema, ledger, {
      signal: this.#closed.signal,
      ...(reports && { timeoutMs: Infinity, onBlocked: (error: Error) => reports.blocked(error) }),
    });
  }

  /** Creates the optional objects. A build holds its connection for long, so it must not take the only one. */
  async #complete(): Promise<void> {
    const { signal } = this.#closed;
    const problem = `the schema ${this.schema} lacks indexes or views of this release, so some queries are slower`;
    if (this.#options.autoMigrate !== true || this.#limit.max < 2)
      return this.#warn(`${problem}; run "fractal-tree migrate"`);
    let hasWarned = false;
    for (let failures = 0; failures < COMPLETION_FAILURES_MAX;) {
      try {
        return await this.inBackground((session) => this.#optional.complete(session, { timeoutMs: 0, signal }));
      } catch (error) {
        if (signal.aborted) return;
        if (!hasWarned) this.#warn(`${problem}: ${textOf(error)}`);
        hasWarned = true;
        if (!isLockTimeout(error)) failures += 1;
        await pause(COMPLETION_PAUSE_MS, undefined, { signal, ref: false }).catch(ignore);
      }
    }
  }

  #warn(message: string): void {
    if (this.#reports === undefined) warnOfIncompleteSchema(message);
    else this.#reports.incomplete(message);
  }

  #labelled<Row>(checkout: Checkout, statement: string, values: unknown[]): Promise<Row[]> {
    return this.#readCommitted<Row>(checkout, `${this.#abandoned.nextLabel()} ${statement}`, values);
  }

  /** A serialization failure shows that the default has changed since `open` (PG2). */
  async #readCommitted<Row>(session: SqlSession, statement: string, values: unknown[]): Promise<Row[]> {
    try {
      if (!this.#isStrict) return await queryJson<Row>(session, statement, values);
    } catch (error) {
      if (codeOf(error) !== "40001") throw error;
      this.#isStrict = true;
    }
    // Behind a pooler, only this timeout frees the locks of a client that vanishes before its commit.
    const idleMs = Math.min(this.silenceMs, this.#clientTimeoutMs);
    await session.query(
      `begin isolation level read committed; set local idle_in_transaction_session_timeout = ${idleMs}`,
    );
    const rows = await queryJson<Row>(session, statement, values);
    await session.query("commit");
    return rows;
  }

  async #limited<Result>(work: Work<Result>, signal?: AbortSignal): Promise<Result> {
    await this.#limit.acquire(this);
    try {
      signal?.throwIfAborted();
      if (this.#limit.isStalled) throw commitsStalled(); // PG5
      return await this.#connected("work", work, signal);
    } finally {
      this.#limit.release(this);
    }
  }

  /** The follow-up of abandoned statements uses a connection of work, and is not followed up itself. */
  async #connected<Result>(lane: Lane | "follow-up", work: Work<Result>, signal?: AbortSignal): Promise<Result> {
    const checkout = await this.#connect(lane === "follow-up" ? "work" : lane, signal);
    this.#connections += 1;
    try {
      const result = await work(checkout);
      checkout.release(false);
      return result;
    } catch (error) {
      checkout.release(true); // PG3
      throw explainError(error, this.#options);
    } finally {
      this.#connections -= 1;
      if (lane !== "follow-up") this.#abandoned.add(checkout); // PG4, PG5
    }
  }

  async #connect(lane: Lane, signal: AbortSignal | undefined): Promise<Checkout> {
    if (this.#closing !== null)
      throw new StateManagerError("the PostgreSQL state is closed", "close it after the nodes that use it");
    try {
      const max = lane === "work" ? this.#limit.max : 1;
      const pool =
        this.#options.pool ??
        (await (this.#pools[lane] ??= createPool(this.#options.connectionString, max, this.#clientTimeoutMs)));
      const isHeartbeat = lane === "heartbeat";
      return await Checkout.from(isHeartbeat ? heartbeatPoolOf(pool) : pool, this.silenceMs, signal, isHeartbeat);
    } catch (thrown) {
      const error = explainError(thrown, this.#options);
      markFailedLogin(error);
      if (this.#connections === 0) this.#limit.rejectWaiting(error);
      throw error;
    }
  }
}

function commitsStalled(): StateManagerError {
  return new StateManagerError(
    "PostgreSQL did not answer earlier commits, which still hold all connections",
    "check the server's disk and its synchronous standbys",
  );
}

/** Returns the error with a remedy and without the password of the address. */
export function explainError(error: unknown, address: DatabaseOptions): StateManagerError {
  const { pool, connectionString = propertyOf(propertyOf(pool, "options"), "connectionString") } = address;
  return toStateError(error, secretsIn(connectionString));
}

/** The server ends a session of this pool when the client's machine has not answered for `clientTimeoutMs`. */
export async function createPool(
  connectionString: string | undefined,
  max: number,
  clientTimeoutMs?: number,
): Promise<SqlPool> {
  const pool = await createPgPool(connectionString, max);
  shareState(pool, stateOfUrl(connectionString));
  if (pool instanceof FailoverPool) {
    for (const hostPool of pool.hostPools) loginsOf(pool).watch(hostPool);
  }
  if (clientTimeoutMs !== undefined) setClientTimeout(pool, clientTimeoutMs);
  return pool;
}

/** Loads `pg` only now, so that programs without PostgreSQL need not install it. */
async function createPgPool(connectionString: string | undefined, max: number): Promise<SqlPool> {
  // Without a `catch` here, esbuild refuses to bundle a project that has not installed this optional dependency.
  const { default: pg } = await import("pg").catch((error: unknown) => Promise.reject(error));
  const options = {
    connectionString: connectionString === undefined ? undefined : unwrapSetting(connectionString),
    fallback_application_name: "fractal-tree",
    max,
    connectionTimeoutMillis: LOGIN_MS,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEPALIVE_MS,
    allowExitOnIdle: true,
  };
  if (options.connectionString === undefined) return new pg.Pool(options);
  const urls = serverUrlsOf(options.connectionString);
  if (urls.length === 1) return new pg.Pool({ ...options, connectionString: urls[0] });
  const hostAt = (url: string): DatabaseHost =>
    new DatabaseHost((stream) => new pg.Pool({ ...options, connectionString: url, stream }), LOGIN_MS);
  return new FailoverPool(urls.map(hostAt), options);
}

/** These errors name the type of a wrong value, and not the value: it may contain the password. */
export function checkAddress({ connectionString, pool }: DatabaseOptions): void {
  if (pool !== undefined && typeof propertyOf(pool, "connect") !== "function")
    throw new InvalidOptionError("pool", typeof pool, "a Pool of pg, with the method connect");
  if (connectionString !== undefined && typeof connectionString !== "string")
    throw new InvalidOptionError("connectionString", typeof connectionString, "a string");
  if (pool !== undefined && connectionString !== undefined)
    throw new InvalidOptionError("pool", "both", "left out when connectionString is set");
}
