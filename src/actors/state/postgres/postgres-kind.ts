/** One kind in PostgreSQL. The commits of its shards share statements, and so do their reads. */
import { whenAborted } from "../../../base/async/abort.js";
import { deadlineOf, type WaitOptions } from "../../../base/async/deadline.js";
import { StateManagerError } from "../../../base/errors.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import type { Clock } from "../../../base/time/clock.js";
import { assertShard } from "../names.js";
import type {
  ActorCounts,
  ActorFilter,
  ActorSummary,
  CommitOutcome,
  DeadLetter,
  DeadLetterQuery,
  InitialContextStore,
  KindStore,
  PageQuery,
  PresenceRecord,
  ShardStore,
  StoredActor,
} from "../state.js";
import { writeGroup } from "./commit-group.js";
import { type KindConnection, PostgresShard, type QueuedCommit } from "./postgres-shard.js";
import type { Announcement } from "./presence.js";
import { KindQueries } from "./queries.js";
import { readGroup } from "./read-group.js";
import type { ShardChecks } from "./shard-checks.js";
import { ShardClaims } from "./shard-claims.js";
import type { Statements } from "./statements.js";

export interface PostgresKindOptions {
  readonly sql: Statements;
  /** What the claims of all kinds share within one generation of the server. */
  readonly checksOf: (generation: string) => ShardChecks;
  /** Shared by all kinds. */
  readonly announcements: GroupCommit<Announcement, readonly PresenceRecord[]>;
  readonly kind: string;
  readonly shards: number;
  readonly identity: string;
  readonly initialContext: InitialContextStore;
  /** Commits in flight at a time, and as many reads. */
  readonly lanes: number;
  readonly clock: Clock;
  /** The claims of the whole state that have not ended. */
  readonly claims: Set<ShardStore>;
  readonly prepareHistory: () => Promise<void>;
}

/** The ids and keys that one statement looks up. */
const READ_ROWS = 1_000;

export class PostgresKind implements KindStore {
  readonly kind: string;
  readonly shards: number;
  readonly identity: string;
  readonly initialContext: InitialContextStore;
  readonly isVolatile = false;
  readonly isCentral = true;
  readonly valueBytesMax = 16_000_000;
  readonly #options: PostgresKindOptions;
  readonly #claiming: ShardClaims;
  readonly #latest = new Map<number, PostgresShard>();
  /** That of the latest claim. */
  readonly #queries: KindQueries;
  #connection: KindConnection | undefined;

  constructor(options: PostgresKindOptions) {
    this.kind = options.kind;
    this.#queries = new KindQueries(options.sql, options.kind);
    this.shards = options.shards;
    this.identity = options.identity;
    this.initialContext = options.initialContext;
    this.#options = options;
    this.#claiming = new ShardClaims(options.sql, options.kind, options.lanes);
  }

  async claim(shard: number, { signal, ...limit }: WaitOptions = {}): Promise<ShardStore> {
    assertShard(shard, this.shards);
    signal?.throwIfAborted();
    const { sql, kind, clock } = this.#options;
    using deadline = deadlineOf(limit, { clock, what: `the claim of shard ${shard} of ${kind}` });
    const ignoreSignal = signal && whenAborted(signal, () => deadline.end(signal.reason));
    const onSend = (): void => {
      signal?.throwIfAborted();
      deadline.signal.throwIfAborted();
      ignoreSignal?.();
    };
    const [generation, row] = await deadline.race(this.#claiming.claim(shard, onSend)).finally(ignoreSignal);
    if (row === null)
      throw new StateManagerError(`the actors in the schema ${sql.schema} have a newer format`, "update fractal-tree");
    if (this.#connection?.generation !== generation) this.#connection = this.#connect(generation);
    return this.#register(new PostgresShard(this.#connection, shard, row));
  }

  announce(name: string, ttlMs: number, known?: readonly PresenceRecord[]): Promise<readonly PresenceRecord[]> {
    return this.#options.announcements.add({ kind: this.kind, name, ttlMs, known });
  }

  prepareHistory(): Promise<void> {
    return this.#options.prepareHistory();
  }

  list(query: PageQuery, wait?: WaitOptions): Promise<readonly ActorSummary[]> {
    return this.#queries.list(query, wait);
  }

  scan(query: PageQuery): Promise<readonly StoredActor[]> {
    return this.#queries.scan(query);
  }

  count(filter?: ActorFilter, wait?: WaitOptions): Promise<ActorCounts> {
    return this.#queries.count(filter, wait);
  }

  counters(shards: readonly number[], names: readonly string[]): ReturnType<KindStore["counters"]> {
    return this.#queries.counters(shards, names);
  }

  deadLetters(query: DeadLetterQuery, wait?: WaitOptions): Promise<readonly DeadLetter[]> {
    return this.#queries.deadLetters(query, wait);
  }

  #connect(generation: string): KindConnection {
    const { kind, lanes, checksOf } = this.#options;
    const checks = checksOf(generation);
    const { sql } = checks;
    return {
      kind,
      generation,
      sql,
      checks,
      commits: new GroupCommit({ lanes, shareOf: ({ share }) => share, write: (group) => this.#write(sql, group) }),
      reads: new GroupCommit({
        lanes,
        shareOf: ({ ids, keys }) => (1 + ids.length + keys.length) / READ_ROWS,
        write: (group) => readGroup(checks, kind, group),
      }),
    };
  }

  /** Ends the older of two claims of a shard, so that a statement never has two commits for one shard. */
  #register(claim: PostgresShard): PostgresShard {
    const { claims } = this.#options;
    const other = this.#latest.get(claim.shard);
    const isOvertaken = other?.generation === claim.generation && !other.hasEnded && other.token > claim.token;
    void (isOvertaken ? claim : other)?.release();
    if (!isOvertaken) this.#latest.set(claim.shard, claim);
    claims.add(claim);
    void claim.ended.then(() => claims.delete(claim));
    return claim;
  }

  async #write(sql: Statements, group: readonly QueuedCommit[]): Promise<CommitOutcome[]> {
    const live = group.filter(({ claim }) => !claim.hasEnded);
    const outcomes = live.length === 0 ? [] : await writeGroup(sql, this.kind, live);
    return group.map((commit) => outcomes[live.indexOf(commit)] ?? { status: "fenced" });
  }
}
