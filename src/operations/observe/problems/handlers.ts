/**
 * Finds what only a node's detail shows: an overload, abandoned handlers that still run, and children
 * whose requests `confine` has rejected.
 */
import { isAvailableState } from "../../../../machines/node/available.js";
import { describeHandler } from "../../../tree/node/core/abandoned-handlers.js";
import { type NodeDetail, nodeOperations } from "../../../inspection/operating/node-operations.js";
import type { TreeRow } from "../../../inspection/view/tree-view.js";
import type { Source } from "../source.js";
import { counted } from "../words.js";
import { named, type Problem, type Report } from "./problem.js";
import { describeOverload, type Overload } from "../../../tree/node/core/overload.js";

interface Finding {
  readonly row: TreeRow;
  readonly abandoned: NodeDetail["abandoned"];
  readonly overload: Overload | undefined;
  readonly rejected: NodeDetail["rejected"];
}

const NODES_MAX = 200;
/** The answers are kept for so long for each node, so that an open overview asks six nodes a minute, on average. */
const NODE_KEPT_MS = 10_000;

export async function checkHandlers(source: Source): Promise<readonly Report[]> {
  const problems = (await findAll(source)).flatMap(({ row: { path }, abandoned, overload, rejected }) => [
    ...(abandoned === undefined ? [] : [problemOf(path, abandoned)]),
    ...(overload === undefined ? [] : [overloadProblem(path, overload)]),
    ...(rejected === undefined ? [] : rejectionProblems(path, rejected)),
  ]);
  return [{ check: "handlers", problems }];
}

async function findAll(source: Source): Promise<readonly Finding[]> {
  const rows = (await source.rows()).filter(({ state }) => isAvailableState(state));
  const keptMs = NODE_KEPT_MS * Math.min(rows.length, NODES_MAX);
  const found = await source.memo.keep(
    "abandoned handlers",
    () => askNodes(source, rows),
    () => keptMs,
  );
  // A kept answer is void once its process has ended.
  return found.filter(({ row }) => rows.some(({ path, epoch }) => path === row.path && epoch === row.epoch));
}

/** A node that does not answer is left to the check of the tree. */
async function askNodes({ endpoint, within }: Source, rows: readonly TreeRow[]): Promise<readonly Finding[]> {
  // Replicas are near the root, so a large tree is cut at its deepest nodes.
  const asked = rows.toSorted((one, other) => depthOf(one) - depthOf(other)).slice(0, NODES_MAX);
  const briefly = { ...within, timeoutMs: Math.ceil(within.timeoutMs / 3) };
  const answers = asked.map(async (row) => {
    const detail = await endpoint.call(row.path, nodeOperations.detail, undefined, briefly).catch(() => null);
    const { abandoned, overload, rejected } = detail ?? {};
    const isFine = (abandoned ?? overload ?? rejected) === undefined;
    return isFine ? [] : [{ row, abandoned, overload, rejected }];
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

function overloadProblem(path: string, overload: Overload): Problem {
  const seenBy = overload.target === path ? "" : ` (reported by ${path})`;
  return { state: "slow", text: describeOverload(overload) + seenBy, remedy: overload.remedy, link: ["node", path] };
}

function rejectionProblems(path: string, { count, latest }: NonNullable<NodeDetail["rejected"]>): readonly Problem[] {
  const remedy = "fix the child's program, or its grant";
  const problems = latest.map(({ path: child, message }): Problem => ({
    state: "warning",
    text: message,
    remedy,
    link: ["node", child],
  }));
  const others = count - latest.length;
  if (others === 0) return problems;
  const text = `${path} has rejected requests of ${others} more confined ${others === 1 ? "child" : "children"}`;
  return [
    ...problems,
    { state: "warning", text, remedy: `see child.rejected in the log of ${path}`, link: ["node", path] },
  ];
}

function depthOf({ path }: TreeRow): number {
  return path.split(".").length;
}
