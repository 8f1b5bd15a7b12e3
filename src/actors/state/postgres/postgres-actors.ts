/** Durable actors in PostgreSQL. */
import { withDeadline } from "../../../base/async/deadline.js";
import { delay, knownOptions, positiveInteger } from "../../../base/option-checks.js";
import { Database, type DatabaseOptions } from "../../../base/postgres/database.js";
import { withDatabase } from "../../../base/postgres/early-open.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import { assertToken } from "../../../tree/protocol/path.js";
import { randomId } from "../../../base/time/clock.js";
import { shutOutOlder } from "../../../base/postgres/wire-upgrade.js";
import { realClock } from "../../../base/time/real-clock.js";
import { shardCount } from "../names.js";
import type { ActorState, KindStore, OpenKindOptions, PresenceRecord, ShardStore } from "../state.js";
import { ClaimStatements } from "./claim-statements.js";
import { HISTORY_LEDGER } from "./history-schema.js";
import { prepareHistory } from "./history.js";
import { INBOX_LEDGER } from "./inbox-schema.js";
import { ContextRecords } from "./context-records.js";
import { KindRecords } from "./kind-records.js";
import { PostWriter } from "./post-writer.js";
import { PostgresKind } from "./postgres-kind.js";
import { announce, type Announcement } from "./presence.js";
import { LEDGER } from "./schema.js";
import { ShardChecks } from "./shard-checks.js";
import { Statements } from "./statements.js";

export interface PostgresActorsOptions extends DatabaseOptions {
  /** The number of shards of a new kind, 1 to 1,024. A kind keeps its number. @default 64 */
  readonly shards?: number;
  /** How many commits of one kind a host has in flight. Further ones wait, and then share a statement. @default 3 */
  readonly concurrency?: number;
  /** How long to wait for a connection and the answer to a statement, in milliseconds. @default 30_000 */
  readonly statementTimeoutMs?: number;
}

export interface PostgresActorState extends ActorState {
  /** Creates or updates the tables. For deployments that set `autoMigrate: false`. @throws StateManagerError */
  migrate(): Promise<void>;
}

const OPTIONS = [
  "connectionString",
  "pool",
  "schema",
  "autoMigrate",
  "shards",
  "concurrency",
  "statementTimeoutMs",
] as const;
/** Of one statement. */
const ANNOUNCEMENTS_MAX = 100;

/**
 * Stores durable actors in PostgreSQL 12 or newer, through the `pg` package. A sleeping actor takes no memory in its host.
 * It connects at the first use, and then creates its tables.
 *
 * An event costs one round trip, loading an actor one more, and creating one two more. If the database's default
 * isolation level is above read committed, each statement needs two more.
 *
 * In a pool of your own, it leaves no setting or prepared statement, and ignores type parsers and `search_path`. It
 * listens for the pool's `error` event, and closes a connection that does not answer in time or reaches a standby.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * await using state = postgresActors({ connectionString: "postgresql://localhost/shop" });
 * ```
 */
export function postgresActors(options: PostgresActorsOptions = {}): PostgresActorState {
  knownOptions(options, OPTIONS);
  const { shards = 64, concurrency = 3, statementTimeoutMs = 30_000, ...address } = options;
  shardCount(shards);
  positiveInteger("concurrency", concurrency);
  const database = new Database(address, LEDGER, delay("statementTimeoutMs", statementTimeoutMs));
  const sql = new Statements(database, statementTimeoutMs);
  const lanes = Math.min(concurrency, database.connectionsMax);
  const announcements = new GroupCommit<Announcement, readonly PresenceRecord[]>({
    lanes,
    shareOf: () => 1 / ANNOUNCEMENTS_MAX,
    write: (group) => announce(sql, group),
  });
  const kinds = new KindRecords(sql);
  const contexts = new ContextRecords(sql);
  /** Kinds that are hosted together share one check. */
  let preparingHistory: Promise<void> | null = null;
  const claims = new Set<ShardStore>();
  const checksOf = checksByGeneration(database, claims, { lanes, statementTimeoutMs });
  const open = async (kind: string, given: OpenKindOptions = {}): Promise<KindStore> => {
    assertToken("kind", kind);
    const { shards: wanted = shards, clock = realClock, random = Math.random, ...wait } = given;
    const proposed = { kind, shards: shardCount(wanted), identity: randomId(random, 20) };
    const what = `the opening of the kind ${kind} in PostgreSQL`;
    const row = await withDeadline(wait, { clock, what }, () => kinds.record(proposed));
    return new PostgresKind({
      ...row,
      initialContext: {
        isKindNew: row.identity === proposed.identity,
        read: () => contexts.read(kind),
        write: (context) => contexts.write({ kind, ...context }),
      },
      sql,
      checksOf,
      announcements,
      lanes,
      clock,
      claims,
      prepareHistory: () => {
        preparingHistory ??= prepareHistory(database).finally(() => (preparingHistory = null));
        return preparingHistory;
      },
    });
  };
  const has = (kind: string, { clock = realClock, ...wait }: OpenKindOptions = {}): Promise<boolean> =>
    withDeadline(
      wait,
      { clock, what: `the lookup of the kind ${kind} in PostgreSQL` },
      async () => (await database.hasTables()) && (await kinds.read(kind)) !== undefined,
    );
  const close = async (): Promise<void> => {
    for (const claim of claims) void claim.release();
    await database.close();
  };
  const migrate = async (): Promise<void> => {
    for (const ledger of [LEDGER, HISTORY_LEDGER, INBOX_LEDGER]) await database.migrate(ledger);
  };
  const posts = new PostWriter(database);
  const state: PostgresActorState = {
    engine: "postgres",
    open,
    has,
    post: posts.write.bind(posts),
    migrate,
    close,
    [Symbol.asyncDispose]: close,
  };
  return withDatabase(state, database);
}

/** Returns a function for each new claim to call. The first call shows that the root has admitted this host. */
function checksByGeneration(
  database: Database,
  claims: ReadonlySet<ShardStore>,
  { lanes, statementTimeoutMs }: { readonly lanes: number; readonly statementTimeoutMs: number },
): (generation: string) => ShardChecks {
  const sqlOf = (generation: string): ClaimStatements =>
    new ClaimStatements(database, statementTimeoutMs, generation, () => {
      for (const claim of claims) if (claim.generation === generation) void claim.release();
    });
  let latest: { readonly generation: string; readonly checks: ShardChecks } | undefined;
  return (generation) => {
    if (latest === undefined) shutOutOlder(database, LEDGER);
    if (latest?.generation !== generation) latest = { generation, checks: new ShardChecks(sqlOf(generation), lanes) };
    return latest.checks;
  };
}
