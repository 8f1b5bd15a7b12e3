/** What usual queries cost among a million kept tasks, and how much WAL a task writes. */
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Measure, Reading } from "../harness/bench.js";
import { FEW_KEPT, keep, MANY_KEPT } from "./kept.js";
import type { Replica } from "./replica.js";
import type { Stage } from "./stage.js";

const QUERIES = ["lookup by id", "last minute's tasks", "page of a rare type"] as const;

const CALLS = { smoke: 1, short: 21, long: 101 };
const INPUT_BYTES = 2_000;
/** These fill the tables, because empty ones would need fewer full-page writes. */
const LOADS_BEFORE_WAL = 4;

export async function measureRecords(stage: Stage, measure: Measure): Promise<void> {
  await measureWrites(stage, measure);
  await fill(stage, "few_records", 0);
  await fill(stage, "many_records", 99);
  await using few = await stage.startReplica("few_records", { keepsTasks: true });
  await using many = await stage.startReplica("many_records", { keepsTasks: true });
  await measure([
    { variant: FEW_KEPT, measure: () => timeQueries(stage, few, "few_records") },
    { variant: MANY_KEPT, measure: () => timeQueries(stage, many, "many_records") },
  ]);
}

async function measureWrites(stage: Stage, measure: Measure): Promise<void> {
  await using replica = await stage.startReplica("writes");
  for (let left = LOADS_BEFORE_WAL; left > 0; left--) {
    await replica.enqueue(stage.tasks);
    await replica.work(stage.tasks);
  }
  const wal = async (): Promise<readonly Reading[]> => {
    const bytes = await replica.walPerTask(Math.ceil(stage.tasks / 10), INPUT_BYTES);
    return [{ case: "WAL per task of 2 kB", unit: "kB", value: bytes / 1_000 }];
  };
  await measure([{ variant: "", measure: wal }], { isSlow: true });
}

/** The rare type is that of the newest tasks, which a scan in the order of a list finds last. */
async function fill(stage: Stage, name: string, copies: number): Promise<void> {
  await keep(stage, name, copies);
  await queryOnce(
    stage.postgres,
    `insert into ${name}.task_records (id, type, state, number, attempts, created_ms, due_ms, ended_ms, task, outcome)
     select convert_to('rare-' || n, 'utf8'), 'rare', state, n, attempts, ended_ms, ended_ms, ended_ms, task, outcome
     from generate_series(1, 20) n, (select * from ${name}.task_records order by created_ms desc limit 1) newest`,
  );
}

async function timeQueries(stage: Stage, replica: Replica, name: string): Promise<readonly Reading[]> {
  const calls = CALLS[stage.options.length];
  const sinceMs = (await replica.lastEndMs()) - 60_000;
  const recent = `select count(*) from ${name}.tasks where ended_at > '${new Date(sinceMs).toISOString()}'`;
  const [byId, lastMinute, rareType] = QUERIES;
  return [
    {
      case: byId,
      unit: "ms",
      value: await replica.timeQuery(calls, `select * from ${name}.tasks where id = 'rare-7'`),
    },
    { case: lastMinute, unit: "ms", value: await replica.timeQuery(calls, recent) },
    { case: rareType, unit: "ms", value: await replica.timeList(calls, "rare") },
  ];
}
