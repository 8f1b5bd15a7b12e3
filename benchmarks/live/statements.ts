/** Counts the statements of one application, which connects to PostgreSQL with a role of its own. */
import type { Postgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";

export interface CountedRole {
  readonly connectionString: string;
  statements(): Promise<number>;
}

let roles = 0;

export async function countedRole(postgres: Postgres): Promise<CountedRole> {
  const username = `counted${++roles}`;
  await queryOnce(postgres, "create extension if not exists pg_stat_statements");
  await queryOnce(postgres, `create role ${username} login superuser`);
  await queryOnce(postgres, `alter role ${username} set pg_stat_statements.track = 'top'`);
  const query = `select coalesce(sum(calls), 0)::int as n from pg_stat_statements where userid = '${username}'::regrole`;
  return {
    connectionString: Object.assign(new URL(postgres.connectionString), { username }).href,
    statements: async () => (await queryOnce<{ n: number }>(postgres, query))[0]?.n ?? 0,
  };
}
