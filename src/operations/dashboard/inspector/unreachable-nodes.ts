/**
 * A view of the tree lists nothing below a node without a session, so a row also disappears when the node's parent
 * restarts. This module keeps such nodes on the page. A node has stopped only if a parent that knew it has dropped it,
 * or if it does not return in time.
 */
import { isAvailableState } from "../../../../machines/node/available.js";
import type { TreeRow, TreeView } from "../../../inspection/view/tree-view.js";
import { parentPath } from "../../../tree/protocol/path.js";

/** How long a node may take to join a parent that is back. */
const REJOIN_MS = 10_000;
/** How long a parent that has left the tree may take to return. */
const RESTART_MS = 60_000;

interface Unreachable {
  readonly row: TreeRow;
  untilMs: number;
}

export class UnreachableNodes {
  readonly #nodesMax: number;
  readonly #nodes = new Map<string, Unreachable>();
  #lastShown: TreeView["rows"] = new Map();

  constructor(nodesMax: number) {
    this.#nodesMax = nodesMax;
  }

  /** Takes the rows of a round, and returns rows for the missing nodes that may still run. */
  update(shown: readonly TreeRow[], nowMs: number): readonly TreeRow[] {
    const rows = new Map(shown.map((row) => [row.path, row]));
    for (const row of this.#lastShown.values()) {
      if (rows.has(row.path) || !this.#maySurvive(row, rows) || this.#nodes.size >= this.#nodesMax) continue;
      this.#nodes.set(row.path, { row: asUnreachable(row), untilMs: nowMs + RESTART_MS });
    }
    this.#lastShown = rows;
    for (const [path, node] of this.#nodes) {
      node.untilMs = this.#deadlineOf(node, rows, nowMs);
      if (rows.has(path) || nowMs >= node.untilMs) this.#nodes.delete(path);
    }
    return Array.from(this.#nodes.values(), ({ row }) => row);
  }

  #maySurvive({ path, link }: TreeRow, rows: TreeView["rows"]): boolean {
    if (link === "left") return false;
    const parent = rows.get(parentPath(path) ?? "");
    return parent === undefined || !isServing(parent) || parent.epoch !== this.#lastShown.get(parent.path)?.epoch;
  }

  #deadlineOf({ row, untilMs }: Unreachable, rows: TreeView["rows"], nowMs: number): number {
    const path = parentPath(row.path) ?? "";
    const parent = rows.get(path);
    if (parent === undefined) return this.#nodes.get(path)?.untilMs ?? untilMs;
    return isServing(parent) ? Math.min(untilMs, nowMs + REJOIN_MS) : nowMs + RESTART_MS;
  }
}

function isServing({ link, state, draining }: TreeRow): boolean {
  return link === "alive" && !draining && isAvailableState(state);
}

function asUnreachable(row: TreeRow): TreeRow {
  return { ...row, state: "DISCONNECTED", link: "absent", problem: "it has lost its parent, and may still be running" };
}
