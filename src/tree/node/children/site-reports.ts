/**
 * Weighs what autonomous children say about another parent. Such a child, a _site_, usually has a server of its own, where
 * anybody may try out the parent's program. If the parent believed the site, that trial would end it.
 *
 * SIR1. A site's report ends a root only if the root also hears the other root itself, shortly before or after.
 * SIR2. A report makes the root ask for other roots, so that a real successor wins at once.
 * SIR3. A report never ends any other parent: its own parent knows of a successor, and fences it.
 */
import { compareEpochs, type Epoch } from "../../../../machines/node/epoch.js";
import { RateLimit } from "../../../base/time/rate-limit.js";
import type { NodeCore } from "../core/core.js";
import type { Children } from "./children.js";

export interface SiteReportsPort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly ending: { fenced(epoch: Epoch): void; duplicate(): void };
}

/** Thousands of sites may report at once. */
const ASK_INTERVAL_MS = 1_000;

export class SiteReports {
  readonly #port: SiteReportsPort;
  readonly #askLimit: RateLimit;
  /** When a site last reported a newer parent. */
  #reportedAtMs = -Infinity;
  /** When a site last rejected this node as one parent too many. */
  #rejectedAtMs = -Infinity;
  /** The latest claim of another root. */
  #rival: { readonly epoch: Epoch; readonly atMs: number } | null = null;

  constructor(port: SiteReportsPort) {
    this.#port = port;
    this.#askLimit = new RateLimit(port.core.options.clock, ASK_INTERVAL_MS);
  }

  /** A site reports a newer parent. Returns whether this node is still fit to be the site's parent. */
  newerParentReported(): boolean {
    const { core, children } = this.#port;
    // A node without its own parent may have been replaced, and must not take the site from its successor.
    if (!core.takesOwnEpoch) return children.hasParent; // SIR3
    this.#reportedAtMs = core.now();
    if (this.#endIfConfirmed()) return false;
    this.#askForRivals();
    return true;
  }

  /** A site rejects this starting node, because too many parents claim its path. */
  duplicateReported(): void {
    const { core } = this.#port;
    if (!core.takesOwnEpoch) return; // SIR3
    this.#rejectedAtMs = core.now();
    if (!this.#endIfConfirmed()) this.#askForRivals();
  }

  /** Another root claims this node's path. Returns whether this node has ended for it. */
  rivalHeard(epoch: Epoch): boolean {
    this.#rival = { epoch, atMs: this.#port.core.now() };
    return this.#endIfConfirmed();
  }

  /** SIR1 */
  #endIfConfirmed(): boolean {
    const { core, children, ending } = this.#port;
    const rival = this.#rival;
    if (rival === null || !this.#isRecent(rival.atMs)) return false;
    const isReplaced = this.#isRecent(this.#reportedAtMs) && compareEpochs(rival.epoch, core.epoch) > 0;
    const isDuplicate = this.#isRecent(this.#rejectedAtMs) && !children.isEstablished;
    if (isReplaced) ending.fenced(rival.epoch);
    else if (isDuplicate) ending.duplicate();
    return isReplaced || isDuplicate;
  }

  /** SIR2 */
  #askForRivals(): void {
    if (this.#askLimit.allows("")) this.#port.children.voice.claimRoot();
  }

  #isRecent(atMs: number): boolean {
    const { core } = this.#port;
    return core.now() - atMs < core.options.failureDetector.deadMs;
  }
}
