/**
 * The `LongQueue` in PostgreSQL. A commit queues a run at the time when it is ready, and `promote` lowers that time to the
 * run's rank. An index of the ranks would instead make every step's update write to all indexes of the table.
 */
import { NEWEST_FORMAT } from "../../../machines/workflows/format.js";
import type { Database } from "../../base/postgres/database.js";
import { DEMANDS, RANK_MS } from "./postgres-survey-function.js";
import { FREE_MAX, type FreeRun, type LongQueue, type QueueFilter } from "./state-manager.js";

const POSITION = "coalesce(queue_ms, due_ms)";
/** `$1` is the time. */
const IS_QUEUED = `owner is null and owner_2 is null and ${POSITION} <= $1::bigint`;
const IS_DUE = `${IS_QUEUED} and (summary->>'dueMs')::bigint <= $1::bigint`;

const PROMOTED_MAX = 5_000;
/** A commit becomes visible later than the time at which it queues its run, so `promote` reads this much again. */
const OVERLAP_MS = 5_000;

export class PostgresLongQueue implements LongQueue {
  readonly #database: Database;
  readonly #table: string;
  /** The position from which the next `promote` reads. */
  #fromMs = 0;

  constructor(database: Database) {
    this.#database = database;
    this.#table = `${database.schema}.workflow_states`;
  }

  async promote(nowMs: number): Promise<void> {
    const [reachedMs = 0] = await this.#database.rows<number>(
      `with late as (select workflow_id, queue_ms from ${this.#table}
         where ${IS_DUE} and ${POSITION} >= $2::bigint and queue_ms > ${RANK_MS}
         order by ${POSITION} limit ${PROMOTED_MAX} for update skip locked),
       moved as (update ${this.#table} set queue_ms = ${RANK_MS} where workflow_id = any(array(select workflow_id from late)))
       select least($1::bigint, floor(extract(epoch from now()) * 1000)::bigint,
         case when count(*) = ${PROMOTED_MAX} then max(queue_ms) end)::text as json from late`,
      [nowMs, this.#fromMs],
    );
    this.#fromMs = reachedMs - OVERLAP_MS;
  }

  search(nowMs: number, { exceptDemands, exceptExecutors }: QueueFilter): Promise<readonly FreeRun[]> {
    return this.#database.rows<FreeRun>(
      `select json_build_object('id', workflow_id, 'owner', null, 'nextExecutor', summary->>'nextExecutor',
         'rankMs', ${RANK_MS}, 'demands', ${DEMANDS})::text as json
       from ${this.#table} where ${IS_DUE} and not (${DEMANDS} ?| $2::text[])
         and coalesce(summary->>'nextExecutor', '') <> all($3::text[])
         and coalesce((summary->>'format')::integer, 1) <= ${NEWEST_FORMAT}
       order by ${POSITION} limit ${FREE_MAX}`,
      [nowMs, exceptDemands, exceptExecutors],
    );
  }

  async count(nowMs: number): Promise<number> {
    const statement = `select count(*)::text as json from ${this.#table} where ${IS_QUEUED}`;
    const [count = 0] = await this.#database.rows<number>(statement, [nowMs]);
    return count;
  }
}
