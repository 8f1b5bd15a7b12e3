/** Two idle applications side by side, one of them with live actors. PostgreSQL counts their statements by role. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Postgres } from "../../test/support/postgres.js";
import { queryOnce } from "../../test/support/postgres-replica.js";
import type { Measure, Reading } from "../harness/bench.js";
import { together } from "../harness/child-process.js";
import type { Replica } from "./replica.js";
import { Replicas, type Stage } from "./replicas.js";

export interface IdleTimes {
  readonly settleMs: number;
  readonly windowMs: number;
}

interface Application {
  readonly role: string;
  readonly root: Replica;
  readonly holder: Replica;
}

export interface IdlePair extends AsyncDisposable {
  measure(measure: Measure, times: IdleTimes): Promise<void>;
}

/** The time to settle counts from this call, so other parts can be measured meanwhile. */
export async function startIdlePair(postgres: Postgres, stage: Stage, count: number): Promise<IdlePair> {
  const replicasOf = (username: string): Replicas =>
    new Replicas({ ...stage, storage: Object.assign(new URL(stage.storage), { username }).href });
  const [emptyReplicas, fullReplicas] = [replicasOf("empty"), replicasOf("filled")];
  await queryOnce(postgres, "create extension pg_stat_statements");
  const [empty, full] = await Promise.all([
    start(postgres, "empty", emptyReplicas),
    start(postgres, "filled", fullReplicas),
  ]);
  await full.holder.start({ from: 0, count });
  const startedMs = performance.now();

  async function measureBoth(measure: Measure, { settleMs, windowMs }: IdleTimes): Promise<void> {
    await sleep(Math.max(0, startedMs + settleMs - performance.now()));
    let ofFull: Reading[] = [];
    async function inOneWindow(): Promise<Reading[]> {
      const both = await Promise.all([watch(postgres, empty, windowMs), watch(postgres, full, windowMs)]);
      ofFull = both[1];
      return both[0];
    }
    await measure([
      { variant: "no actors", measure: inOneWindow },
      { variant: "live actors", measure: async () => ofFull },
    ]);
  }
  return { ...together(emptyReplicas, fullReplicas), measure: measureBoth };
}

async function start(postgres: Postgres, role: string, replicas: Replicas): Promise<Application> {
  await queryOnce(postgres, `create role ${role} login superuser`);
  await queryOnce(postgres, `alter role ${role} set pg_stat_statements.track = 'top'`);
  return { role, root: await replicas.start("root"), holder: await replicas.start("holder") };
}

async function watch(postgres: Postgres, application: Application, windowMs: number): Promise<Reading[]> {
  const before = await totalsOf(postgres, application);
  await sleep(windowMs);
  const after = await totalsOf(postgres, application);
  const perSecond = (total: keyof Totals): number =>
    ((after[total] - before[total]) * 1_000) / (after.atMs - before.atMs);
  return [
    { case: "idle, statements", unit: "1/s", value: perSecond("statements") },
    { case: "idle, CPU", unit: "%", value: perSecond("holderMs") / 10 },
    { case: "idle, CPU of the root", unit: "%", value: perSecond("rootMs") / 10 },
  ];
}

type Totals = Readonly<Record<"atMs" | "statements" | "holderMs" | "rootMs", number>>;

async function totalsOf(postgres: Postgres, { role, root, holder }: Application): Promise<Totals> {
  const query = `select coalesce(sum(calls), 0)::int as n from pg_stat_statements where userid = '${role}'::regrole`;
  const [row] = await queryOnce<{ n: number }>(postgres, query);
  return {
    atMs: performance.now(),
    statements: row?.n ?? 0,
    holderMs: await holder.cpuMs(),
    rootMs: await root.cpuMs(),
  };
}
