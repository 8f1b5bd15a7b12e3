/** What a million ended tasks change for a replica: its heap, its start and `stats()`. */
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Measure, Reading } from "../harness/bench.js";
import type { Stage } from "./stage.js";

export const FEW_KEPT = "few kept tasks";
export const MANY_KEPT = "many kept tasks";

const STATS_CALLS = { smoke: 1, short: 101, long: 501 };
/** Each copy of the records is this much older than the last. */
const COPY_AGE_MS = 60_000;

export async function measureKept(stage: Stage, measure: Measure): Promise<void> {
  await keep(stage, "few_kept", 0);
  await keep(stage, "many_kept", 99);
  await measure([
    { variant: FEW_KEPT, measure: () => coldStart(stage, "few_kept") },
    { variant: MANY_KEPT, measure: () => coldStart(stage, "many_kept") },
  ]);
}

/** Runs tasks, stops the application, and copies their records. The root counts no records, so it needs no notice. */
export async function keep(stage: Stage, name: string, copies: number): Promise<void> {
  const count = Math.ceil(stage.tasks / 2);
  const records = `${name}.task_records`;
  {
    await using replica = await stage.startReplica(name, { keepsTasks: true });
    await replica.enqueue(count);
    await replica.work(count);
    await stage.untilRows(count, `${records} where ended_ms is not null`);
    await replica.stop();
  }
  await queryOnce(
    stage.postgres,
    `insert into ${records}
       (id, type, state, number, attempts, created_ms, due_ms, started_ms, ended_ms, task, outcome)
     select convert_to(age || '-', 'utf8') || id, type, state, number, attempts,
       created_ms - age, due_ms - age, started_ms - age, ended_ms - age, task, outcome
     from generate_series(${copies * COPY_AGE_MS}, 1, -${COPY_AGE_MS}) age, ${records} order by age desc, id`,
  );
  await stage.settle(records);
}

async function coldStart(stage: Stage, name: string): Promise<readonly Reading[]> {
  const startedMs = performance.now();
  await using replica = await stage.startReplica(name, { keepsTasks: true });
  await replica.enqueue(1);
  await replica.work(1);
  const startMs = performance.now() - startedMs;
  const calls = STATS_CALLS[stage.options.length];
  await replica.timeStats(calls);
  const readings = [
    { case: "cold start", unit: "ms", value: startMs },
    { case: "stats()", unit: "ms", value: await replica.timeStats(calls) },
    { case: "heap", unit: "MB", value: (await replica.heapBytes()) / 1e6 },
    { case: "completed", unit: "tasks", value: await replica.count("completed") },
  ];
  await replica.stop();
  return readings;
}
