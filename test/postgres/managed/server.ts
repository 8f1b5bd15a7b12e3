/** A real PostgreSQL that asks for passwords, as a managed one does. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Pool, type PoolConfig } from "pg";
import { onTestFinished, type TestContext } from "vitest";
import { emptyServerFolder, findPostgres, type Postgres, runPostgres } from "../../support/servers/postgres.js";
import { startTcpProxy, type TcpProxy } from "../../support/servers/tcp-proxy.js";

export interface ManagedServer {
  readonly postgres: Postgres;
  /** `url` and the pools connect through it. */
  readonly proxy: TcpProxy;
  /** Logs in as `monday` with the password `first`, and takes the role `shop`. */
  readonly url: string;
  readonly poolOf: (config?: PoolConfig) => Pool;
  /** Runs a statement as the superuser. */
  readonly sql: (text: string) => Promise<unknown[]>;
  readonly sessions: (condition?: string) => Promise<number>;
  readonly endSessions: () => Promise<unknown>;
}

/** The server ends with the test. A concurrent test passes its context. */
export async function managedServer(
  test: Pick<TestContext, "onTestFinished"> = { onTestFinished },
): Promise<ManagedServer> {
  const programs = await findPostgres();
  const folder = emptyServerFolder(programs);
  writeFileSync(join(folder, "data/pg_hba.conf"), "local all test trust\nlocal all all md5\n");
  const postgres = await runPostgres(programs, folder);
  const proxy = await startTcpProxy(`${folder}/.s.PGSQL.5432`);
  const admin = new Pool({ connectionString: postgres.connectionString, max: 1, idleTimeoutMillis: 0 });
  admin.on("error", () => {});
  test.onTestFinished(async () => {
    await Promise.all([admin.end(), proxy.close()]);
    await postgres[Symbol.asyncDispose]();
  });
  const sql = async (text: string): Promise<unknown[]> => (await admin.query(text)).rows;
  await sql(`create role shop; grant create on database postgres to shop;
    create role monday login password 'first' in role shop; alter role monday set role shop`);
  const address = { host: "127.0.0.1", port: proxy.port, user: "monday", password: "first", database: "postgres" };
  const own = "from pg_stat_activity where usename = 'monday'";
  return {
    postgres,
    proxy,
    url: `postgresql://monday:first@127.0.0.1:${proxy.port}/postgres`,
    poolOf: (config) => new Pool({ ...address, ...config }).on("error", () => {}),
    sql,
    sessions: async (condition = "true") => (await sql(`select ${own} and ${condition}`)).length,
    endSessions: () => sql(`select pg_terminate_backend(pid) ${own}`),
  };
}
