/** What an idle replica costs. Each replica has a role of its own, by which the database counts its statements. */
import { setTimeout as sleep } from "node:timers/promises";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Reading } from "../harness/bench.js";
import { Fleet, type Stage } from "./fleet.js";
import { serverCpuMicros, withOwnServer } from "./server.js";

/** A replica polls faster for a minute after work, and V8 collects the garbage of the start during that time. */
const FULL = { replicas: 3, kinds: 3, settleMs: 65_000, windowMs: 15_000 };
const SMOKE = { replicas: 1, kinds: 1, settleMs: 0, windowMs: 300 };

export async function measureIdle(shared: Stage, singletons = 0): Promise<readonly Reading[]> {
  await using stage = await withOwnServer(shared);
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
  if (singletons > 0) for (const replica of replicas) await replica.declareFeeds(singletons);
  const cpu = async (): Promise<number[]> => [
    serverCpuMicros(stage.postgres),
    ...(await Promise.all(replicas.map((each) => each.cpuMicros()))),
  ];
  const byRole = async (statement: string): Promise<number[]> =>
    (await queryOnce<{ role: string; n: number }>(stage, statement)).flatMap(({ role, n }) =>
      roles.includes(role) ? [n] : [],
    );
  await sleep(settleMs);
  await queryOnce(stage, "select pg_stat_statements_reset()");
  const [startedMs, before] = [performance.now(), await cpu()];
  await sleep(windowMs);
  const after = await cpu();
  const calls = await byRole(
    "select userid::regrole::text as role, sum(calls)::int as n from pg_stat_statements group by 1",
  );
  const seconds = (performance.now() - startedMs) / 1_000;
  const connections = await byRole("select usename as role, count(*)::int as n from pg_stat_activity group by 1");
  const [server = 0, ...percents] = after.map((micros, place) => (micros - (before[place] ?? 0)) / 10_000 / seconds);
  return [
    { case: "idle, statements", unit: "1/s", value: Math.max(0, ...calls) / seconds },
    { case: "idle, CPU", unit: "%", value: percents.reduce((sum, each) => sum + each, server) / count },
    { case: "idle, CPU in PostgreSQL", unit: "%", value: server / count },
    { case: "idle, CPU of the busiest process", unit: "%", value: Math.max(...percents) },
    { case: "idle, connections", unit: "connections", value: Math.max(...connections) },
  ];
}
