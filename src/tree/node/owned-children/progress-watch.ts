/** Watches children that are to make progress: one that works on nothing for too long hangs, however punctual its beats are. */
import type { ChildLink } from "../children/child-link.js";
import type { ProgressRequirement } from "../options/child-options.js";

interface ProgressSeen {
  progress: number;
  atMs: number;
}

export class ProgressWatch {
  readonly #seen = new Map<ChildLink, ProgressSeen>();

  /** How long the child has been stuck, milliseconds, if that is longer than its requirement allows; else null. */
  stuckMs(link: ChildLink, { withinMs, whileIdle }: Required<ProgressRequirement>, nowMs: number): number | null {
    // A child that answers is judged only up to its last report, because it may have made progress since.
    const knownUntilMs = link.state === "alive" ? link.reportAtMs : nowMs;
    const stuckMs = knownUntilMs - this.#lastProgress(link, whileIdle, nowMs).atMs;
    if (stuckMs < withinMs) return null;
    this.#seen.delete(link);
    return stuckMs;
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
