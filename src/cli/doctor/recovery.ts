/** Checks that a replica's crash shows in its closed connections, so that the others need not wait for its lease. */
import { quotedSchema } from "../../base/postgres/schema-name.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

interface ReplicaRow {
  readonly host: string;
  readonly listsConnections: boolean;
}

const NAMED_MAX = 5;
const CURE =
  "connect replicas directly, with a URL or a pg.Pool that keeps its connections, or accept that a crash takes failoverMs";

/** Finds nothing while no replica runs, or if this role may not read their table. */
export async function checkRecovery(session: SqlSession, schema: string): Promise<readonly Finding[]> {
  const table = `${quotedSchema(schema)}.replicas`;
  const [mayRead] = await queryJson(session, "select has_table_privilege($1, 'select')::text as json", [table]);
  if (mayRead !== true) return [];
  const replicas = await queryJson<ReplicaRow>(
    session,
    `select json_build_object('host', host, 'listsConnections', pids is not null)::text as json from ${table}
     where renewed_at > clock_timestamp() - lease and server_started_at is not null order by host`,
  );
  if (replicas.length === 0) return [];
  const slow = replicas.filter(({ listsConnections }) => !listsConnections);
  if (slow.length === 0) return [judged("recovery", "fast recovery is on: closed connections reveal a crash")];
  const hosts = Array.from(new Set(slow.map(({ host }) => host))).slice(0, NAMED_MAX);
  const which = `${slow.length} of ${formatCounted(replicas.length, "replica")} (on ${hosts.join(", ")})`;
  const why = "their sessions' process ids are unknown, as behind a pooler such as PgBouncer, RDS Proxy or Supavisor";
  return [{ check: "recovery", status: "warn", found: `fast recovery is off for ${which}: ${why}`, cure: CURE }];
}
