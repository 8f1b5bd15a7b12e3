/**
 * Reads the trend of the ended tasks from the table of records. The counts come from an index alone. The waiting times
 * are in the rows, so a period with many tasks has the mean of an even sample of them.
 *
 * A past period changes only when its tasks are retried or deleted. A large one is therefore remembered for a while, and
 * a dashboard that stays open reads little more than the latest period.
 */
import type { KeptAfter } from "../../../machines/tasks/backlog/contract.js";
import { axisOf, type TaskTrend } from "../../../machines/tasks/reading/trend.js";
import { type CachedStatement, callOf } from "../../base/postgres/cached-statements.js";
import type { Database } from "../../base/postgres/database.js";
import { bigints } from "./postgres-arrays.js";

type State = "completed" | "dead";

interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

interface Period {
  readonly count: number;
  /** Of the tasks without a failed attempt, because a record has the first due time and the last start. */
  readonly waitMs: number | null;
}

/** About how many rows are read for one period. */
const SAMPLE_SIZE = 200;
/** The scan that counts a period also collects one of so many keys, so a large period is scanned only once. */
const THINNING = 32;
/** So that no statement takes long. */
const PERIODS_PER_READ = 8;
const REMEMBERED_COUNT_MIN = 2_000;
const REMEMBERED_MS = 120_000;
/** Records of a period may still be written this long after its end. */
const SETTLING_MS = 10_000;

/** The sample is chosen in the index too, by a hash, so that a pattern in the order of the tasks does not skew it. */
export const READ_PERIODS: CachedStatement = {
  name: "backlog_read_periods",
  parameters: ["text", "bigint[]", "bigint[]"],
  sql: (s) => {
    const inPeriod = `${s}.task_records where state = $1 and ended_ms >= from_ms and ended_ms < until_ms`;
    const isLarge = `count >= ${THINNING * SAMPLE_SIZE}`;
    return `
      select json_build_object('count', count, 'waitMs', wait_ms)::text as json
      from unnest($2::bigint[], $3::bigint[]) with ordinality periods (from_ms, until_ms, place),
        lateral (
          select count(*), array_agg(array[ended_ms, number]) filter (where hashint8(number) % ${THINNING} = 0) as keys
          from ${inPeriod}) counted,
        lateral (
          select avg(greatest(0, started_ms - due_ms))::float8 as wait_ms
          from (
              select keys[n][1] as ended_ms, keys[n][2] as number
              from generate_series(1, array_length(keys, 1), greatest(1, array_length(keys, 1) / ${SAMPLE_SIZE})) n where ${isLarge}
              union all
              select ended_ms, number from ${inPeriod} and not ${isLarge} and hashint8(number) % greatest(1, count / ${SAMPLE_SIZE}) = 0) sample,
            lateral (select started_ms, due_ms, attempts from ${s}.task_records r
              where r.state = $1 and r.ended_ms = sample.ended_ms and r.number = sample.number limit 1) found
          where started_ms is not null and attempts = 0) waited
      order by place`;
  },
};

export class TrendReader {
  readonly #database: Database;
  readonly #remembered = new Map<string, Period & { readonly readMs: number }>();
  #reading: Promise<TaskTrend> | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Calls that overlap share one read, so the charts never take more than one of the queue's connections. */
  read(keptAfter: KeptAfter, nowMs: number): Promise<TaskTrend> {
    return (this.#reading ??= this.#read(keptAfter, nowMs).finally(() => (this.#reading = null)));
  }

  async #read(keptAfter: KeptAfter, nowMs: number): Promise<TaskTrend> {
    for (const [key, { readMs }] of this.#remembered)
      if (Math.abs(nowMs - readMs) > REMEMBERED_MS) this.#remembered.delete(key);
    const completed = await this.#readState("completed", keptAfter.otherMs, nowMs);
    const dead = await this.#readState("dead", keptAfter.deadMs, nowMs);
    return {
      completed: { ...completed.axis, values: completed.periods.map(({ count }) => count) },
      dead: { ...dead.axis, values: dead.periods.map(({ count }) => count) },
      waits: { ...completed.axis, values: completed.periods.map(({ waitMs }) => waitMs) },
    };
  }

  /** The last period also has the tasks that an earlier root's clock has put in the future. */
  async #readState(state: State, afterMs: number, nowMs: number) {
    const [oldestMs = null] = await this.#database.rows<number>(
      `select ended_ms::text as json from ${this.#database.schema}.task_records
       where state = $1 and ended_ms > $2::bigint order by ended_ms limit 1`,
      [state, afterMs],
    );
    const { fromMs, stepMs, length } = axisOf(oldestMs, nowMs);
    const spans = Array.from({ length }, (_, place) => ({
      fromMs: Math.max(afterMs + 1, fromMs + place * stepMs),
      untilMs: place === length - 1 ? Number.MAX_SAFE_INTEGER : fromMs + (place + 1) * stepMs,
    }));
    return { axis: { fromMs, stepMs }, periods: await this.#readPeriods(state, spans, nowMs) };
  }

  async #readPeriods(state: State, spans: readonly Span[], nowMs: number): Promise<readonly Period[]> {
    const keyOf = ({ fromMs, untilMs }: Span): string => `${state} ${fromMs} ${untilMs}`;
    const periods = new Map<Span, Period | undefined>(spans.map((span) => [span, this.#remembered.get(keyOf(span))]));
    const missing = spans.filter((span) => periods.get(span) === undefined);
    while (missing.length > 0) {
      const batch = missing.splice(0, PERIODS_PER_READ);
      const bounds = [batch.map(({ fromMs }) => fromMs), batch.map(({ untilMs }) => untilMs)];
      const call = callOf(this.#database.schema, READ_PERIODS);
      const read = await this.#database.rows<Period>(call, [state, ...bounds.map(bigints)]);
      for (const [place, span] of batch.entries()) {
        const period = read[place] as Period;
        periods.set(span, period);
        if (period.count >= REMEMBERED_COUNT_MIN && span.untilMs <= nowMs - SETTLING_MS)
          this.#remembered.set(keyOf(span), { ...period, readMs: nowMs });
      }
    }
    return [...periods.values()] as Period[];
  }
}
