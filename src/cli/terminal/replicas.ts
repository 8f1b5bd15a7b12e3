/** Adds to the rows of an application's replicas where each runs, and which one is the root. */
import { hostStatus } from "../../coordination/client/host-status.js";
import type { TreeRow } from "../../index.js";
import { readNode } from "../../operations/observe/nodes.js";
import type { Source } from "../../operations/observe/source.js";
import { lastToken, parentPath } from "../../tree/protocol/path.js";
import { REPLICAS } from "../../tree/protocol/replica-path.js";

/** The fields are absent in other rows, and where they cannot be read. */
export interface ReplicaRow extends TreeRow {
  readonly isRoot?: boolean;
  readonly hostname?: string;
  readonly pid?: number;
}

/** The tree is worth listing without these facts, so it does not wait long for them. */
const WAIT_MAX_MS = 4_000;

export async function withReplicas(source: Source, rows: readonly TreeRow[]): Promise<readonly ReplicaRow[]> {
  const replicas = rows.filter(({ path }) => parentPath(path) === `${source.root}.${REPLICAS}`);
  if (replicas.length === 0) return rows;
  const within = { ...source.within, timeoutMs: Math.min(source.within.timeoutMs, WAIT_MAX_MS) };
  const [root, processes] = await Promise.all([
    hostStatus(source.endpoint, within).catch(() => null),
    Promise.all(
      replicas.map(async ({ path }) => [path, (await readNode({ ...source, within }, path)).detail?.process] as const),
    ),
  ]);
  const processOf = new Map(processes);
  return rows.map((row) => {
    if (!processOf.has(row.path)) return row;
    if (root === null) return { ...row, ...processOf.get(row.path) };
    const isRoot = lastToken(row.path) === root.holder;
    const process = isRoot ? { hostname: root.hostname, pid: root.pid } : processOf.get(row.path);
    return { ...row, isRoot, ...process };
  });
}
