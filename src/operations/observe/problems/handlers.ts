/** Finds the handlers that nodes have abandoned, and that still run. */
import { describeHandler } from "../../../tree/node/core/abandoned-handlers.js";
import { type NodeDetail, nodeOperations } from "../../../tree/node/operating/node-operations.js";
import type { TreeRow } from "../../../tree/node/view/tree-view.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import { named, type Problem, type Report } from "./problem.js";

const NODES_MAX = 200;
/** The answers are kept for so long for each node, so that an open overview asks six nodes a minute, on average. */
const NODE_KEPT_MS = 10_000;

export async function checkHandlers(source: Source): Promise<readonly Report[]> {
  const rows = (await source.rows()).filter(({ state }) => state === "SYNCHRONIZED" || state === "DEGRADED");
  const keptMs = NODE_KEPT_MS * Math.min(rows.length, NODES_MAX);
  const found = await source.memo.keep(
    "abandoned handlers",
    () => askNodes(source, rows),
    () => keptMs,
  );
  // A kept answer is void once its process has ended.
  const current = found.filter(({ row }) => rows.some(({ path, epoch }) => path === row.path && epoch === row.epoch));
  return [{ check: "handlers", problems: current.map(({ problem }) => problem) }];
}

/** A node that does not answer is left to the check of the tree. */
async function askNodes({ endpoint, within }: Source, rows: readonly TreeRow[]) {
  // Replicas are near the root, so a large tree is cut at its deepest nodes.
  const asked = rows.toSorted((one, other) => depthOf(one) - depthOf(other)).slice(0, NODES_MAX);
  const briefly = { ...within, timeoutMs: Math.ceil(within.timeoutMs / 3) };
  const answers = asked.map(async (row) => {
    const detail = await endpoint.call(row.path, nodeOperations.detail, undefined, briefly).catch(() => null);
    return detail?.abandoned === undefined ? [] : [{ row, problem: problemOf(row.path, detail.abandoned) }];
  });
  return (await Promise.all(answers)).flat();
}

function problemOf(path: string, { count, oldest }: NonNullable<NodeDetail["abandoned"]>): Problem {
  return {
    state: "warning",
    text: `${path} still runs ${counted(count, "abandoned handler")}`,
    remedy: `restart that process, and make these end when their signal aborts: ${named(oldest.map(describeHandler))}`,
    link: ["node", path],
  };
}

function depthOf({ path }: TreeRow): number {
  return path.split(".").length;
}
