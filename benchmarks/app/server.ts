/** The benchmark's PostgreSQL servers, and the CPU time that they use. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findPostgres, type Postgres, startPostgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Stage } from "./fleet.js";

/** Linux reports the CPU time of ended processes in hundredths of a second. */
const TICK_MICROS = 10_000;

/** Statements are counted only for the roles of the idle replicas. */
export async function startServer(): Promise<Postgres> {
  const postgres = await startPostgres(await findPostgres());
  await queryOnce(postgres, "alter system set max_connections = 300");
  await queryOnce(postgres, "alter system set shared_preload_libraries = 'pg_stat_statements'");
  await queryOnce(postgres, "alter role test set pg_stat_statements.track = 'none'");
  await postgres.restart(0);
  return postgres;
}

/** A stage with a new server, whose CPU time includes no vacuum for another part. A smoke run keeps its server. */
export async function withOwnServer(stage: Stage): Promise<Stage & AsyncDisposable> {
  if (stage.isSmoke) return { ...stage, [Symbol.asyncDispose]: async () => {} };
  const postgres = await startServer();
  const { connectionString } = postgres;
  return { ...stage, postgres, connectionString, [Symbol.asyncDispose]: () => postgres[Symbol.asyncDispose]() };
}

/** Of all the server's processes, including those that have ended. It needs Linux. */
export function serverCpuMicros({ folder }: Postgres): number {
  const postmaster = Number.parseInt(readFileSync(join(folder, "data/postmaster.pid"), "utf8"), 10);
  const children = readFileSync(`/proc/${postmaster}/task/${postmaster}/children`, "utf8").match(/\d+/g) ?? [];
  const running = [postmaster, ...children.map(Number)].reduce((sum, pid) => sum + cpuMicrosOf(pid), 0);
  const stat = readFileSync(`/proc/${postmaster}/stat`, "utf8");
  const [endedUser, endedSystem] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(13, 15);
  return running + (Number(endedUser) + Number(endedSystem)) * TICK_MICROS;
}

/** Returns 0 for a process that has just ended, whose time has become the postmaster's. */
function cpuMicrosOf(pid: number): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1_000;
  } catch {
    return 0;
  }
}
