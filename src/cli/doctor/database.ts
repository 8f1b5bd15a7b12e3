/** Checks of the server and the tables of an application on PostgreSQL. They only read. */
import { missingMigrations, tablesOf } from "../../base/postgres/migrations.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { LEDGERS } from "../ledgers.js";
import { formatCounted } from "../format.js";
import { type Finding, judged, type Rule } from "./finding.js";

interface Server {
  readonly version: string;
  readonly isStandby: boolean;
  readonly isReadOnly: boolean;
  readonly syncsToDisk: boolean;
  readonly connections: number;
  readonly connectionsMax: number;
}

const SERVER = `select json_build_object(
  'version', split_part(current_setting('server_version'), ' ', 1),
  'isStandby', pg_is_in_recovery(),
  'isReadOnly', current_setting('transaction_read_only')::boolean,
  'syncsToDisk', current_setting('fsync')::boolean,
  'connections', (select sum(numbackends) from pg_stat_database),
  'connectionsMax', current_setting('max_connections')::integer)::text as json`;

/** Replicas only read the lists of migrations. The schema may have tables of the user, too. */
const DENIED_TABLES = `select to_json(relname)::text as json
  from pg_class c join pg_namespace n on n.oid = relnamespace
  where nspname = $1 and relkind in ('r', 'p') and relname = any($2) and not (
    select bool_and(has_table_privilege(c.oid, privilege)) from unnest('{select,insert,update,delete}'::text[]) privilege)
  order by relname`;

/** A rolling deploy needs connections for the old and the new replicas. */
const CONNECTIONS_SHARE_MAX = 0.8;
const NAMED_MAX = 5;

export async function checkDatabase(session: SqlSession): Promise<Finding> {
  const server = await readServer(session);
  const { version, connections, connectionsMax } = server;
  return judged(
    "postgres",
    `PostgreSQL ${version}; ${connections} of ${connectionsMax} connections are in use`,
    ...writeRulesOf(server),
    [!server.syncsToDisk, "warn", "turn fsync on: a power failure can lose confirmed writes"],
    [connections > connectionsMax * CONNECTIONS_SHARE_MAX, "warn", "raise max_connections: a deploy needs spare ones"],
  );
}

/** Whether a `postgresLog` keeps a log of this name in the schema. Rejects if the schema has no logs at all. */
export async function hasLog(session: SqlSession, schema: string, name: string): Promise<boolean> {
  const statement = `select to_json(name)::text as json from ${quotedSchema(schema)}.logs where name = $1`;
  return (await queryJson(session, statement, [name])).length > 0;
}

/** Checks the database in which a tree keeps its workflow runs, once its tables are known to be up to date. */
export async function checkWritable(session: SqlSession): Promise<Finding> {
  const server = await readServer(session);
  const found = server.isReadOnly
    ? "transactions are read-only, so no run can be written"
    : "it accepts writes, and the workflow tables are up to date";
  return judged("postgres", found, ...writeRulesOf(server));
}

async function readServer(session: SqlSession): Promise<Server> {
  return (await queryJson<Server>(session, SERVER))[0] as Server;
}

function writeRulesOf({ isStandby, isReadOnly }: Server): readonly Rule[] {
  return [
    [isStandby, "fail", "the server is a read-only standby: connect to the primary"],
    [isReadOnly, "fail", "turn default_transaction_read_only off for this user and database"],
  ];
}

export async function checkTables(session: SqlSession, schema: string): Promise<readonly Finding[]> {
  const current: string[] = [];
  const outdated: string[] = [];
  for (const [part, ledger] of Object.entries(LEDGERS)) {
    const missing = await missingMigrations(session, quotedSchema(schema), ledger);
    // The first host of actors creates their tables, and an application may have none, or use none of the other features.
    const isUnused = ["actors", "history", "posts", "signals"].includes(part) && missing === ledger.migrations.length;
    // The first creation of an actor in a transaction applies the second migration of the posts.
    const isUsable = missing === 0 || part === "posts";
    if (!isUnused) (isUsable ? current : outdated).push(part);
  }
  if (outdated.length === 0)
    return [judged("tables", `up to date in ${schema}: ${current.join(", ")}`), await checkPrivileges(session, schema)];
  const found = `missing or out of date in ${schema}: ${outdated.join(", ")}`;
  const cure = 'check --schema, and that this command has the release of the replicas; then run "fractal-tree migrate"';
  return [{ check: "tables", status: "fail", found, cure }];
}

async function checkPrivileges(session: SqlSession, schema: string): Promise<Finding> {
  const tables = Object.values(LEDGERS).flatMap(tablesOf);
  const denied = await queryJson<string>(session, DENIED_TABLES, [schema, tables]);
  if (denied.length === 0) return judged("privileges", "this role may read and write the tables");
  const found = `this role lacks privileges on ${formatCounted(denied.length, "table")}: ${denied.slice(0, NAMED_MAX).join(", ")}`;
  const cure = `if replicas use it, grant select, insert, update, delete on all tables in schema ${schema} to it`;
  return { check: "privileges", status: "warn", found, cure };
}
