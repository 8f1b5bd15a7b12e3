/**
 * Decides whether a node that has left a view of the tree has ended. A view lists nothing below a node without a session,
 * so after an outage or a parent's crash it lacks nodes that still run, until they have joined again.
 *
 * A parent is _steady_ if the same incarnation has been in view for `REJOIN_MS`. Its word counts that a child is gone.
 * So does that of a parent which has itself added the child to the view, and has been in view ever since.
 */
import type { TreeRow } from "../../index.js";
import { parentPath } from "../../tree/protocol/path.js";

/** How long running children may take to join a parent that is back, in milliseconds. */
const REJOIN_MS = 10_000;

/** Since when one incarnation of a node has been in view. */
interface Presence {
  readonly epoch: string;
  readonly sinceMs: number;
}

export class AbsentNodes {
  readonly #rows: ReadonlyMap<string, TreeRow>;
  readonly #presences = new Map<string, Presence>();
  /** When each node has last entered the view, by path. */
  readonly #addedAtMs = new Map<string, number>();
  /** The last rows of the nodes that may still run, by path. */
  readonly #absent = new Map<string, TreeRow>();

  /** `rows` is the view's own map, which changes. */
  constructor(rows: ReadonlyMap<string, TreeRow>) {
    this.#rows = rows;
  }

  get isEmpty(): boolean {
    return this.#absent.size === 0;
  }

  /** Call it for each new or changed row. `isCurrent` is false if the row may be outdated. */
  see(row: TreeRow, isCurrent: boolean, nowMs: number): void {
    const { path, epoch, link, unseen, state } = row;
    const wasAbsent = this.#absent.delete(path);
    if (wasAbsent || !this.#addedAtMs.has(path)) this.#addedAtMs.set(path, nowMs);
    const hasSession = link === "opening" || link === "alive" || link === "suspect";
    const isInView = isCurrent && hasSession && unseen === "" && state !== "DISCONNECTED";
    if (!isInView) this.#presences.delete(path);
    else if (this.#presences.get(path)?.epoch !== epoch) this.#presences.set(path, { epoch, sinceMs: nowMs });
  }

  /** Call it with the last row of a node that has left the view. */
  add(row: TreeRow): void {
    this.#presences.delete(row.path);
    this.#absent.set(row.path, row);
  }

  /** Returns the paths of the absent nodes that have ended, and forgets them. */
  takeEnded(nowMs: number): string[] {
    const ended = [...this.#absent.values()].filter((row) => this.#hasEnded(row, nowMs)).map(({ path }) => path);
    for (const path of ended) {
      this.#absent.delete(path);
      this.#addedAtMs.delete(path);
    }
    return ended;
  }

  #hasEnded({ path, link }: TreeRow, nowMs: number): boolean {
    if (link === "left" || link === "failed") return true;
    const above = parentPath(path) ?? "";
    const absentParent = this.#absent.get(above);
    if (absentParent !== undefined) return this.#hasEnded(absentParent, nowMs);
    const parent = this.#rows.get(above);
    if (parent === undefined || parent.link === "left") return true;
    const sinceMs = this.#presences.get(above)?.sinceMs ?? Infinity;
    return nowMs - sinceMs >= REJOIN_MS || (this.#addedAtMs.get(path) ?? -Infinity) >= sinceMs;
  }
}
