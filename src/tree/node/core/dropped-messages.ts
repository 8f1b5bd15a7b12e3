/** Counts the inbound messages that a node does not act upon, and decides which of them are worth a log line (N2). */

/** Beyond so many lines, drops are only counted. */
const REPORTS_MAX = 1_000;

/** What restarts of peers bring about by themselves. */
const ORDINARY_REASONS: ReadonlySet<string> = new Set([
  "no session",
  "stale session",
  "stale offer",
  "stale announcement",
  "addressed to another process",
]);

export class DroppedMessages {
  /** By reason. */
  readonly counts = new Map<string, number>();
  readonly #reported = new Set<string>();

  /** Returns the level at which to log the drop: once for each sender and reason, and null afterwards. */
  note(sender: string, reason: string): "debug" | "warn" | null {
    this.counts.set(reason, (this.counts.get(reason) ?? 0) + 1);
    const isOrdinary = ORDINARY_REASONS.has(reason);
    // Each client and each member of a pool is a new sender, so ordinary drops may use only half of the lines.
    if (isOrdinary && this.#reported.size >= REPORTS_MAX / 2) return null;
    if (!this.isFirstReport(`${sender} ${reason}`)) return null;
    return isOrdinary ? "debug" : "warn";
  }

  isFirstReport(key: string): boolean {
    if (this.#reported.has(key) || this.#reported.size >= REPORTS_MAX) return false;
    this.#reported.add(key);
    return true;
  }
}
