/** The rows of one view, and which of them its reader has not seen. */
import { formatEpoch } from "../../../machines/node/epoch.js";
import { REASON_DRAINING, REASON_HELD, REASON_LEAVING, STATES } from "../../tree/protocol/messages.js";
import { decodeExtras, type Profile, type ViewEntry } from "../../tree/protocol/view.js";
import { reasonsOf } from "../../tree/node/heartbeat/reporter.js";
import type { TreeChange, TreeRow } from "./tree-view.js";

export function toRow(path: string, entry: ViewEntry, { version, serves }: Profile, unseen: string): TreeRow {
  // By place: cold code runs an iterator for a list's pattern, ten thousand times.
  const { 1: link, 2: epoch, 3: problem, 6: state, 7: reasons, 8: restarts, 9: running, 10: queued } = entry;
  const { 11: pending, 12: handled, 13: lagMs, 14: localHealth, 15: nodes, 16: available } = entry;
  const extras = decodeExtras(entry);
  const row: TreeRow = {
    path,
    state: STATES[state] ?? "DISCONNECTED",
    link,
    reasons: reasonsOf(reasons),
    draining: (reasons & (REASON_DRAINING | REASON_LEAVING)) !== 0,
    held: (reasons & REASON_HELD) !== 0,
    epoch: formatEpoch(epoch),
    restarts,
    running,
    queued,
    pending,
    handled,
    lagMs,
    localHealth,
    nodes,
    available,
    version,
    serves,
    problem: extras?.singleton === "standby" ? "" : problem,
    unseen,
  };
  return extras === null ? row : Object.assign(row, extras);
}

export class Rows {
  /** The path of the topmost. */
  readonly top: string;
  readonly byPath = new Map<string, TreeRow>();
  /** Paths with news, and whether the reader knows a row of each; null while the first view is read. */
  #news: Map<string, boolean> | null = null;
  #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor(top: string) {
    this.top = top;
  }

  /** From now on changes are news. */
  begin(): void {
    this.#news ??= new Map();
  }

  set(row: TreeRow): void {
    this.#note(row.path);
    this.byPath.set(row.path, row);
  }

  amend(path: string, part: Partial<TreeRow>): void {
    const row = this.byPath.get(path);
    if (row === undefined) return;
    // Nobody has seen the rows of the first view yet.
    if (this.#news === null) Object.assign(row, part);
    else this.set({ ...row, ...part });
  }

  delete(path: string): void {
    this.#note(path);
    this.byPath.delete(path);
    // What came and went unseen must not pile up where nobody reads.
    if (this.#news?.get(path) === false) this.#news.delete(path);
  }

  close(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /** Null once it is closed. */
  async next(): Promise<TreeChange | null> {
    while (!this.#isClosed && !this.#news?.size) await new Promise<void>((wake) => void this.#waiting.push(wake));
    if (this.#isClosed) return null;
    const paths = [...(this.#news?.keys() ?? [])];
    this.#news = new Map();
    const changed = paths.flatMap((path) => this.byPath.get(path) ?? []);
    return { changed, removed: paths.filter((path) => !this.byPath.has(path)) };
  }

  #note(path: string): void {
    if (this.#news === null || this.#news.has(path)) return;
    this.#news.set(path, this.byPath.has(path));
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
