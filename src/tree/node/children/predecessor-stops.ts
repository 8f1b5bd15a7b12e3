/**
 * Lets a child's process stop in order before its successor is admitted. Two processes of one path cannot share its children,
 * and their machines would run the same promises side by side. A child with neither hands over as `handovers.ts` says.
 *
 * PST1. The predecessor is told to stop only when the successor has announced itself again after our rejection. A single
 *       announcement may be a late one of a dead process.
 * PST2. The successor is admitted at once when the predecessor has left, does not answer, or has had `handoverMs`.
 * PST3. A child without children that has had calls or streams for a whole second finishes them beside its successor, so that a long call
 *       holds up no others. One whose machine has actors does not, because their work would run twice.
 */
import { HANDOVER_REASON } from "../../protocol/handover.js";
import { type ReadyAnnounce, REASON_HAS_ACTORS } from "../../protocol/messages.js";
import type { ChildLink } from "./child-link.js";
import type { NodeCore } from "../core/core.js";

/** How long a predecessor has for its first answer. It may have been killed. */
export const FIRST_ANSWER_MS = 500;

const LOOK_MS = 50;
const REPEAT_MS = 250;
const OVERLAP_AFTER_MS = 1_000;

export interface PredecessorStopsPort {
  readonly core: NodeCore;
  /** Answers the announcement again. */
  admit(id: string, announcement: ReadyAnnounce): void;
  /** Calls may be sent to the child again. */
  heardAgain(id: string): void;
}

interface Wait {
  readonly session: string;
  readonly sinceMs: number;
  announcement: ReadyAnnounce;
  isConfirmed: boolean;
  toldAtMs: number;
  /** When the predecessor last had no call. One that it only rejects is soon gone. */
  idleAtMs: number;
  isOver: boolean;
}

export class PredecessorStops {
  readonly #port: PredecessorStopsPort;
  readonly #waits = new WeakMap<ChildLink, Wait>();

  constructor(port: PredecessorStopsPort) {
    this.#port = port;
  }

  /** Whether the process that has announced itself must wait for the one that holds this link. */
  delays(link: ChildLink, announcement: ReadyAnnounce): boolean {
    const wait = this.#waits.get(link);
    if (wait?.session !== link.session) return this.#begin(link, announcement);
    const { childBoot, attempt } = wait.announcement;
    wait.isConfirmed ||= announcement.childBoot === childBoot && announcement.attempt > attempt; // PST1
    wait.announcement = announcement;
    return !wait.isOver;
  }

  /** Call it when a link's session has ended. */
  closed(link: ChildLink): void {
    const wait = this.#waits.get(link);
    this.#waits.delete(link);
    if (wait === undefined || wait.isOver) return;
    if (link.state === "left") link.succession.leftInOrder(wait.session);
    this.#admit(link, wait);
  }

  #begin(link: ChildLink, announcement: ReadyAnnounce): boolean {
    const { core } = this.#port;
    const { state, session, hasOnlyHandlers } = link;
    // A process with an epoch, and an autonomous one, is at work already.
    const isWaiting = announcement.epoch.length === 0 && announcement.autonomous !== true;
    if (hasOnlyHandlers || !isWaiting || state !== "alive" || link.isLost || core.options.handoverMs === 0)
      return false;
    const times = { sinceMs: core.now(), idleAtMs: core.now(), toldAtMs: -Infinity };
    const wait = { session, ...times, announcement, isConfirmed: false, isOver: false };
    this.#waits.set(link, wait);
    link.isInDoubt = !link.isLocal;
    link.channel?.probe();
    core.wait(() => this.#look(link, wait), LOOK_MS);
    return true;
  }

  #look(link: ChildLink, wait: Wait): void {
    const { core } = this.#port;
    if (core.isOver || this.#waits.get(link) !== wait || link.session !== wait.session) return;
    const waitedMs = core.now() - wait.sinceMs;
    if (link.heardAtMs > wait.sinceMs) this.#endDoubt(link);
    const isSilent = link.isLost || (link.isInDoubt && waitedMs >= FIRST_ANSWER_MS);
    const isOverdue = waitedMs >= core.options.handoverMs;
    if (isOverdue && !wait.isConfirmed) return void this.#waits.delete(link);
    if (link.pending === 0 && !link.exchanges) wait.idleAtMs = core.now();
    const isHarmless = link.report?.nodes === 1 && (link.report.reasons & REASON_HAS_ACTORS) === 0;
    const mayOverlap = isHarmless && core.now() - wait.idleAtMs >= OVERLAP_AFTER_MS; // PST3
    if (isSilent || isOverdue || mayOverlap) return this.#admit(link, wait); // PST2
    if (wait.isConfirmed && core.now() >= wait.toldAtMs + REPEAT_MS) {
      wait.toldAtMs = core.now();
      link.sendStop(Math.ceil(core.options.handoverMs - waitedMs), HANDOVER_REASON, "unsupervised");
    }
    core.wait(() => this.#look(link, wait), LOOK_MS);
  }

  #admit(link: ChildLink, wait: Wait): void {
    wait.isOver = true;
    this.#port.admit(link.id, wait.announcement);
    // Its calls wait for the successor, unless that does not use its offer.
    this.#port.core.wait(() => this.#endDoubt(link), FIRST_ANSWER_MS);
  }

  #endDoubt(link: ChildLink): void {
    if (!link.isInDoubt) return;
    link.isInDoubt = false;
    this.#port.heardAgain(link.id);
  }
}
