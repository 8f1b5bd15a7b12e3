/** All checks in their order. One that throws is a finding, and the others go on. */
import type { ServerInfo } from "@nats-io/transport-node";
import { textOf } from "../../mishaps.js";
import { streamOfLog } from "../../protocol/subjects.js";
import { credentials, type NatsOptions } from "../../transport/connect-nats.js";
import type { NatsPermissions } from "../../transport/nats-permissions.js";
import type { PostgresStateOptions } from "../../workflows.js";
import type { Finding } from "./finding.js";
import { openLine } from "./line.js";
import { checkPermissions } from "./permissions.js";
import { checkCluster, checkMonitor, checkNode, checkServer } from "./servers.js";
import { StreamChecks } from "./stream.js";
import { checkPostgres, checkTree } from "./tree.js";

export interface Examination {
  readonly nats: NatsOptions;
  readonly root: string;
  /** Whose credentials these are, and what they need. */
  readonly who: string;
  readonly needed: NatsPermissions;
  /** As whom to look at the tree; null with the credentials of a node. */
  readonly client: { readonly name: string; readonly treeId: string } | null;
  readonly monitor: string | undefined;
  readonly postgres: PostgresStateOptions | undefined;
  readonly timeoutMs: number;
}

const CURES = {
  server: "check the address, the credentials and the certificates: see docs/operations/troubleshooting.md",
  monitor: "give the address of the server's http_port",
  tree: "start the root, and check --tree, --namespace, --root and --tree-id",
  postgres:
    "check FRACTAL_TREE_POSTGRES_URL and FRACTAL_TREE_POSTGRES_SCHEMA; the first start of an orchestrator makes the tables",
};

export async function* examine(plan: Examination): AsyncIterable<Finding> {
  const { nats, monitor, postgres, timeoutMs } = plan;
  const infos: ServerInfo[] = [];
  yield checkNode();
  for (const server of [nats.servers].flat()) {
    yield* await attempt("server", async () => {
      // Credentials in the first address count for all.
      await using line = await openLine({ ...nats, ...credentials(nats), servers: server });
      infos.push(line.connection.info as ServerInfo);
      return await checkServer(line.connection);
    });
  }
  if (infos.length > 1) yield checkCluster(infos);
  if (monitor !== undefined) yield* await attempt("monitor", () => checkMonitor(monitor, timeoutMs));
  if (infos.length > 0) yield* examineTree(plan);
  if (postgres !== undefined) yield* await attempt("postgres", () => checkPostgres(postgres));
}

async function* examineTree({
  nats,
  root,
  who,
  needed,
  client,
  monitor,
  timeoutMs,
}: Examination): AsyncIterable<Finding> {
  await using line = await openLine(nats);
  const { connection, transport } = line;
  const stream = new StreamChecks(connection, streamOfLog(transport, root), timeoutMs);
  yield await stream.log();
  yield* await stream.storage();
  if (monitor === undefined) yield await stream.clock();
  const permissions = await checkPermissions(nats, who, needed);
  yield permissions;
  if (client !== null && permissions.status === "ok")
    yield* await attempt("tree", () => checkTree({ root, ...client, transport }, timeoutMs));
}

async function attempt(
  check: keyof typeof CURES,
  run: () => Promise<Finding | readonly Finding[]>,
): Promise<readonly Finding[]> {
  try {
    return [await run()].flat();
  } catch (error) {
    return [{ check, status: "fail", found: textOf(error), cure: CURES[check] }];
  }
}
