/**
 * Joined children without a session, the longest gone first. Nobody declared them, so that nobody says whether they will
 * come back: a worker under a name of its own never does. An autonomous child is expected back, so by default it is forgotten
 * only if a newcomer needs its place.
 */
import type { NodeCore } from "../core/core.js";
import type { ChildLink } from "./child-link.js";
import { isOfferOld } from "./offer.js";

export interface AbsenteesHost {
  readonly core: NodeCore;
  /** Forgets a joined child that is gone. */
  forget(link: ChildLink): void;
}

export class Absentees {
  readonly #host: AbsenteesHost;
  readonly #core: NodeCore;
  /** Since when each is gone, or has been offered its first session, milliseconds. */
  readonly #sinceMs = new Map<ChildLink, number>();
  /** The autonomous children to which no time limit applies. */
  readonly #kept = new Set<ChildLink>();

  constructor(host: AbsenteesHost) {
    this.#host = host;
    this.#core = host.core;
  }

  /** A joined child was added, or its session began or ended. */
  note(link: ChildLink): void {
    if (link.isOpen) this.forget(link);
    else if (link.isAutonomous && !this.#core.options.forgetsAutonomous) this.#kept.add(link);
    else if (!this.#sinceMs.has(link)) this.#sinceMs.set(link, this.#core.now());
  }

  forget(link: ChildLink): void {
    this.#sinceMs.delete(link);
    this.#kept.delete(link);
  }

  /** Forgets those that have not come back for long. Told at each look at the children. */
  forgetLost(nowMs: number): void {
    const { path, log } = this.#core;
    for (const link of this.#overdue(nowMs)) {
      const fields = { event: "child.forgotten", path, id: link.id };
      log.info(fields, `child ${link.id}, which had joined, did not come back: it is forgotten`);
      this.#host.forget(link);
    }
  }

  /** Forgets the one that has been gone longest, so that a newcomer can have its place. */
  makeRoom(): boolean {
    const link = this.#replaceable(this.#sinceMs.keys()) ?? this.#replaceable(this.#kept);
    if (link !== null) this.#host.forget(link);
    return link !== null;
  }

  /** Our own connection was down: nobody could come back until now. */
  excuse(nowMs: number): void {
    for (const link of this.#sinceMs.keys()) this.#sinceMs.set(link, nowMs);
  }

  /** Children that have been gone for too long to be missed any more. */
  #overdue(nowMs: number): readonly ChildLink[] {
    const overdue: ChildLink[] = [];
    for (const [link, sinceMs] of this.#sinceMs) {
      if (nowMs - sinceMs < this.#core.options.forgetJoinedAfterMs) break;
      overdue.push(link);
    }
    return overdue;
  }

  /** Whose place a newcomer can have; null while even the longest gone may just be on its way. */
  #replaceable([link]: Iterable<ChildLink>): ChildLink | null {
    if (link === undefined || (link.succession.offer !== null && !isOfferOld(link.succession.offer, this.#core.now())))
      return null;
    return link;
  }
}
