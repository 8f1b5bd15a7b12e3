/** All checks in their order. One that throws is a finding, and the others go on. */
import type { ServerInfo } from "@nats-io/transport-node";
import { textOf } from "../../base/mishaps.js";
import { present } from "../../operations/observe/params.js";
import type { NatsOptions } from "../../tree/transport/connect-nats.js";
import { clientPermissions, type NatsPermissions } from "../../tree/transport/nats-permissions.js";
import { addressesOf } from "../../tree/transport/server-list.js";
import { postgresState, type PostgresStateOptions } from "../../workflows/state/postgres-state.js";
import { refusalAdvice, silentRootAdvice, withSession } from "../storage.js";
import { checkWritable, hasLog } from "./database.js";
import type { Finding } from "./finding.js";
import { type Line, openLine, openLineTo } from "./line.js";
import { checkMonitor, isLeaf, type Varz } from "./monitor.js";
import { checkPermissions, refusedOf } from "./permissions.js";
import { checkRuns } from "./runs.js";
import { checkCluster, checkNode, checkServer } from "./servers.js";
import { checkSplit } from "./split.js";
import { NO_JETSTREAM, StreamChecks } from "./stream.js";
import { checkTree } from "./tree.js";

export interface Examination {
  readonly nats: NatsOptions;
  readonly root: string;
  /** The prefix of JetStream's API subjects; null for an application on PostgreSQL, which needs no JetStream. */
  readonly apiPrefix: string | null;
  /** The logs to check if the user may not list streams. */
  readonly logs: readonly string[];
  /** Whose credentials these are, and what they need. */
  readonly who: string;
  readonly needed: NatsPermissions;
  /** As whom to look at the tree; null with the credentials of a node. */
  readonly client: { readonly name: string; readonly treeId: string } | null;
  readonly monitor: string | undefined;
  readonly postgres: PostgresStateOptions | undefined;
  readonly timeoutMs: number;
}

const CURES: Readonly<Record<string, string>> = {
  server: "check the address, the credentials and the certificates: see docs/operations/troubleshooting.md",
  monitor: "give the address of the server's http_port",
  permissions: "change the server's configuration as this error says",
  tree: "start the root, and check --tree, --namespace, --root and --tree-id",
  postgres:
    "check FRACTAL_TREE_POSTGRES_URL and FRACTAL_TREE_POSTGRES_SCHEMA; the first start of an orchestrator creates the tables",
};

const SSL_CURE = "check sslmode and sslrootcert in FRACTAL_TREE_POSTGRES_URL, and the server's SSL settings";

export async function* examine(plan: Examination): AsyncIterable<Finding> {
  const { postgres, timeoutMs } = plan;
  yield checkNode();
  yield* examineNats(plan);
  if (postgres !== undefined) yield* await attempt("postgres", () => checkPostgres(postgres, timeoutMs));
}

async function checkPostgres(options: PostgresStateOptions, timeoutMs: number): Promise<readonly Finding[]> {
  const { connectionString = "" } = options;
  await using state = postgresState(options);
  await state.initialize();
  return [await withSession({ connectionString }, timeoutMs, checkWritable), ...(await checkRuns(state))];
}

/** Checks the servers, and then the tree on them. */
export async function* examineNats(plan: Examination): AsyncIterable<Finding> {
  const { nats, monitor, timeoutMs } = plan;
  const infos: ServerInfo[] = [];
  const reached: string[] = [];
  let varz: Varz | undefined;
  for (const server of addressesOf(nats.servers)) {
    yield* await attempt("server", async () => {
      await using line = await openLineTo(server, nats);
      infos.push(line.connection.info as ServerInfo);
      reached.push(server);
      return await checkServer(line.connection);
    });
  }
  if (infos.length > 1) {
    const cluster = checkCluster(infos);
    yield cluster;
    if (cluster.status !== "fail") yield* await attempt("cluster", () => probeCluster(plan, reached));
  }
  if (monitor !== undefined) {
    yield* await attempt("monitor", async () => {
      const checked = await checkMonitor(monitor, timeoutMs);
      varz = checked.varz;
      return checked.findings;
    });
  }
  if (infos.length > 0) yield* withLogElsewhere(plan, examineTree(plan, varz));
}

/** Withdraws the warning of missing JetStream if the root does not need it. The findings keep their order. */
async function* withLogElsewhere(plan: Examination, findings: AsyncIterable<Finding>): AsyncIterable<Finding> {
  const held: Finding[] = [];
  for await (const finding of findings) {
    if (finding === NO_JETSTREAM || held.length > 0) held.push(finding);
    else yield finding;
  }
  if (held.length === 0) return;
  const elsewhere = await findLog(plan, held);
  yield* held.map((finding) => (finding === NO_JETSTREAM ? (elsewhere ?? finding) : finding));
}

async function findLog(
  { root, postgres, timeoutMs }: Examination,
  others: readonly Finding[],
): Promise<Finding | null> {
  if (postgres !== undefined) {
    const { connectionString = "", schema = "fractal_tree" } = postgres;
    // The check of PostgreSQL reports why the database cannot be read.
    const reading = withSession({ connectionString }, timeoutMs, (session) => hasLog(session, schema, root));
    if (await reading.catch(() => false))
      return { check: "log", status: "ok", found: `the log ${root} is on PostgreSQL` };
  }
  if (!others.some(({ check, status }) => check === "services" && status === "ok")) return null;
  const cure = "if the log is on JetStream behind a leaf node, give --js-domain";
  return { check: "log", status: "skip", found: "the root's services answer, and keep no log on this server", cure };
}

async function probeCluster({ nats, timeoutMs }: Examination, addresses: readonly string[]): Promise<Finding> {
  const lines: Line[] = [];
  try {
    for (const server of addresses) lines.push(await openLineTo(server, nats));
    const connections = lines.map(({ connection }) => connection);
    return await checkSplit(connections, { inboxPrefix: nats.inboxPrefix, timeoutMs });
  } finally {
    await Promise.all(lines.map(({ transport }) => transport.close()));
  }
}

async function* examineTree(plan: Examination, varz: Varz | undefined): AsyncIterable<Finding> {
  const { nats, root, apiPrefix, who, needed, client, monitor, timeoutMs } = plan;
  await using line = await openLine(nats);
  const { transport } = line;
  if (apiPrefix !== null) {
    const stream = new StreamChecks(line, { log: root, apiPrefix, timeoutMs });
    yield* await stream.log(varz);
    yield* await stream.otherLogs(plan.logs);
    yield* await stream.storage();
    if (monitor === undefined) yield await stream.clock();
  }
  const permissions = await attempt("permissions", () => checkPermissions(nats, who, needed, isLeaf(varz)));
  yield* permissions;
  if (client === null || permissions.some(({ status }) => status === "fail")) return;
  const deniedSubjects = async (pool: string): Promise<readonly string[]> => {
    // The terminal's own user makes too few calls to need direct routes.
    if (client.name === "cli") return [];
    const { tree, namespace } = transport;
    return refusedOf(nats, clientPermissions({ tree, namespace, root, name: client.name, directTo: [pool] }));
  };
  const check = () =>
    checkTree({ root, ...client, transport }, { timeoutMs, deniedSubjects, isApplication: apiPrefix === null });
  yield* await attempt("tree", check, apiPrefix === null ? silentRootAdvice(true) : undefined);
}

/** Turns a failure of `run` into a finding, with `cure` or else the usual cure of that check. */
export async function attempt(
  check: string,
  run: () => Promise<Finding | readonly Finding[]>,
  cure?: string,
): Promise<readonly Finding[]> {
  try {
    return [await run()].flat();
  } catch (error) {
    const found = textOf(error);
    const isSsl = check === "postgres" && /\b(?:SSL|TLS)\b/.test(found);
    const usual = cure ?? (isSsl ? SSL_CURE : CURES[check]);
    return [{ check, status: "fail", found, ...present({ cure: refusalAdvice(error) ?? usual }) }];
  }
}
