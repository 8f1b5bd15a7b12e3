/** The server of one build. Each build has its own, so that the server's CPU time can be counted for it. */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import { serverCpuMicros } from "../app/server.js";
import { together } from "../harness/child-process.js";
import { cpuMicrosOf } from "../harness/cpu-time.js";
import type { Workload } from "./workloads.js";

export interface Server extends AsyncDisposable {
  readonly url: string;
  cpuMicros(): number;
}

export async function startServerFor({ server, measures }: Workload): Promise<Server> {
  if (server === "none") return { ...together(), url: "", cpuMicros: () => 0 };
  if (server === "NATS") {
    const nats = await startNatsServer();
    return { ...together(nats), url: nats.url, cpuMicros: () => cpuMicrosOf(nats.pid) };
  }
  const postgres = await startPostgres(await findPostgres());
  // A vacuum would fall into some runs only, and the disk's speed would change the size of the batches.
  await queryOnce(postgres, "alter system set autovacuum = off");
  if (measures === "CPU") await queryOnce(postgres, "alter system set fsync = off");
  await queryOnce(postgres, "select pg_reload_conf()");
  return { ...together(postgres), url: postgres.connectionString, cpuMicros: () => serverCpuMicros(postgres) };
}
