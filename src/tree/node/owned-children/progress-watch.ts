/** Watches children that are to make progress: one that works on nothing for too long hangs, however punctual its beats are. */
import type { ChildLink } from "../children/child-link.js";
import type { ProgressRequirement } from "../options/child-options.js";

interface ProgressSeen {
  progress: number;
  atMs: number;
}

export class ProgressWatch {
  readonly #seen = new Map<ChildLink, ProgressSeen>();
  readonly #reportAgeMaxMs: number;

  constructor(reportAgeMaxMs: number) {
    this.#reportAgeMaxMs = reportAgeMaxMs;
  }

  /** How long the child has been stuck, milliseconds, if that is longer than its requirement allows; else null. */
  stuckMs(link: ChildLink, { withinMs, whileIdle }: Required<ProgressRequirement>, nowMs: number): number | null {
    const sinceMs = this.#lastProgress(link, whileIdle, nowMs).atMs;
    const limitAtMs = sinceMs + withinMs;
    // A child that still answers may have made progress since its last report.
    if (link.state === "alive" && link.reportAtMs < limitAtMs) {
      // Other traffic replaces heartbeats, so a busy child reports only when it is asked.
      const askAtMs = Math.min(limitAtMs, link.reportAtMs + this.#reportAgeMaxMs);
      if (nowMs >= askAtMs) link.channel?.probe();
      return null;
    }
    if (nowMs < limitAtMs) return null;
    this.#seen.delete(link);
    return nowMs - sinceMs;
  }

  /** The child has ended: the next one of its name begins anew. */
  forget(link: ChildLink): void {
    this.#seen.delete(link);
  }

  /** Our own silence, or the transport's, is not the children's. */
  forgive(nowMs: number): void {
    for (const seen of this.#seen.values()) seen.atMs = nowMs;
  }

  #lastProgress(link: ChildLink, whileIdle: boolean, nowMs: number): ProgressSeen {
    const { report } = link;
    const isBusy = report !== null && (report.running > 0 || (!link.isHeld && (whileIdle || report.queued > 0)));
    const seen = this.#seen.get(link);
    if (seen !== undefined && isBusy && link.isAttached && seen.progress === report.progress) return seen;
    const now: ProgressSeen = { progress: report?.progress ?? 0, atMs: nowMs };
    this.#seen.set(link, now);
    return now;
  }
}
