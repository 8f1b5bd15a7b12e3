/** Why a node does not go on: what its parent knows, what it says itself, and what happened to it last. */
import type { CallUnderWay, NodeDetail } from "../node/operating/node-operations.js";
import type { TreeRow } from "../node/view/tree-view.js";
import type { Incident } from "../protocol/incident.js";
import { parentPath, pathBelow } from "../protocol/path.js";
import { NODE_READINGS, readNode } from "./nodes.js";
import type { Source } from "./source.js";
import { holdOf, stateOf } from "./words.js";

/** Incidents that are told, and calls of each state. */
const TOLD_MAX = 3;

export async function explainNode(source: Source, path: string) {
  const hurried = { ...source, within: { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 2) } };
  const [rows, { detail, unseen }, all] = await Promise.all([
    rowsAbout(hurried, path),
    readNode(source, path),
    // The rest is worth telling where the root is older, or forbids this.
    NODE_READINGS.incidents.read(hurried, { path }).catch(() => []),
  ]);
  const incidents = all.filter(({ kind }) => kind !== "root").slice(-TOLD_MAX);
  const [own, ...below] = rows;
  const isSeen = own?.path === path;
  const lines = [
    isSeen ? "" : `${path} is not to be seen from the root`,
    own === undefined ? "" : lineOfRow(own),
    isSeen && own.link === "alive" ? unseen : "",
    ...(detail === null ? [] : linesOfDetail(detail)),
    ...below.filter((row) => row.held || troublesOf(row).length > 0 || row.state !== "SYNCHRONIZED").map(lineOfRow),
    ...incidents.map(lineOfIncident),
  ];
  return { lines: lines.filter(Boolean), facts: { rows, detail, incidents } };
}

function lineOfRow(row: TreeRow): string {
  return [`${row.path} is ${stateOf(row)}`, ...troublesOf(row)].join("; ");
}

function lineOfIncident({ atMs, path, by, text }: Incident): string {
  return `${new Date(atMs).toISOString()} ${by || path}: ${text}`;
}

function linesOfDetail({ hold, calls, totals, concurrency }: NodeDetail): readonly string[] {
  const isFull = hold === null && totals.queued > 0 && totals.running >= (concurrency ?? Infinity);
  return [
    hold === null ? "" : `it is held ${holdOf(hold)}: release it to let commands start`,
    isFull ? `its concurrency of ${concurrency} is used up by ${named(calls, "running")}` : "",
    totals.sent > 0 ? `it waits for answers to ${named(calls, "sent")}` : "",
    totals.unsent > 0 ? `it cannot yet send ${named(calls, "unsent")}` : "",
  ];
}

function named(calls: readonly CallUnderWay[], wanted: CallUnderWay["state"]): string {
  const word = wanted === "running" ? "from" : "for";
  const all = calls.filter(({ state }) => state === wanted).map(({ name, peer }) => `${name} ${word} ${peer || "?"}`);
  const kinds = [...new Set(all)];
  return kinds.slice(0, TOLD_MAX).join(", ") + (kinds.length > TOLD_MAX ? " and more" : "");
}

/** The node as its parent sees it, and all below it; or else the nearest ancestor that can be seen. */
async function rowsAbout({ endpoint, root, within }: Source, path: string): Promise<readonly TreeRow[]> {
  const rows = await endpoint.tree(root, within);
  const below = rows.filter((row) => pathBelow(path, row.path) !== null);
  return below.length > 0
    ? below
    : rows.filter((row) => pathBelow(row.path, parentPath(path) ?? "") !== null).slice(-1);
}

function troublesOf({ problem, unseen, queued, running, lagMs, draining }: TreeRow): readonly string[] {
  return [
    problem,
    unseen,
    queued > 0 ? `${queued} commands wait while ${running} handlers run` : "",
    lagMs > 0 ? `its sign of life is ${lagMs} ms overdue` : "",
    draining ? "it takes no new commands" : "",
  ].filter(Boolean);
}
