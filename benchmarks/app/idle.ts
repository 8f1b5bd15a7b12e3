/** What an idle replica costs. Each replica has a role of its own, by which the database counts. */
import { setTimeout as sleep } from "node:timers/promises";
import { queryOnce } from "../../test/support/postgres-replica.js";
import type { Reading } from "../bench.js";
import { Fleet, type Stage } from "./fleet.js";
import { forkRemote } from "./remote.js";

interface Measured {
  status(): Promise<{ readonly cpuMicros: number }>;
}

const POLLER = new URL("polling-process.ts", import.meta.url);
/** About as many as a standby sends. */
const POLLS_PER_SECOND = 17;

/** The replicas first get time to close the connections that only their start needed, and V8 to collect its garbage. */
const FULL = { replicas: 3, kinds: 3, settleMs: 35_000, windowMs: 20_000 };
const SMOKE = { replicas: 1, kinds: 1, settleMs: 0, windowMs: 300 };

export async function measureIdle(stage: Stage): Promise<readonly Reading[]> {
  const { replicas: count, kinds, settleMs, windowMs } = stage.isSmoke ? SMOKE : FULL;
  await using fleet = new Fleet(stage, "PostgreSQL", { kinds });
  const roles = Array.from({ length: count }, (_, n) => `${fleet.name}_${n}`);
  await queryOnce(stage, "create extension if not exists pg_stat_statements");
  const start = async (role: string) => {
    await queryOnce(stage, `create role ${role} login superuser`);
    await queryOnce(stage, `alter role ${role} set pg_stat_statements.track = 'top'`);
    return await fleet.start({ storage: Object.assign(new URL(stage.connectionString), { username: role }).href });
  };
  const replicas = await Promise.all(roles.map(start));
  const polling = { connectionString: stage.connectionString, perSecond: POLLS_PER_SECOND };
  await using poller = await forkRemote<Measured>(POLLER, polling);
  const processes: readonly Measured[] = [poller, ...replicas];
  const cpu = (): Promise<number[]> => Promise.all(processes.map(async (each) => (await each.status()).cpuMicros));
  const byRole = async (statement: string): Promise<number[]> =>
    (await queryOnce<{ role: string; n: number }>(stage, statement)).flatMap(({ role, n }) =>
      roles.includes(role) ? [n] : [],
    );
  await sleep(settleMs);
  await queryOnce(stage, "select pg_stat_statements_reset()");
  const [startedMs, before] = [performance.now(), await cpu()];
  await sleep(windowMs);
  const [after, calls] = await Promise.all([
    cpu(),
    byRole("select userid::regrole::text as role, sum(calls)::int as n from pg_stat_statements group by 1"),
  ]);
  const seconds = (performance.now() - startedMs) / 1_000;
  const connections = await byRole("select usename as role, count(*)::int as n from pg_stat_activity group by 1");
  const [floor = 0, ...percents] = after.map((micros, place) => (micros - (before[place] ?? 0)) / 10_000 / seconds);
  return [
    { case: "statements", unit: "1/s", value: Math.max(0, ...calls) / seconds },
    { case: "CPU", unit: "%", value: Math.max(...percents) },
    { case: "CPU of the cheapest replica", unit: "%", value: Math.min(...percents) },
    { case: "CPU of bare pg", unit: "%", value: floor },
    { case: "connections", unit: "connections", value: Math.max(...connections) },
  ];
}
