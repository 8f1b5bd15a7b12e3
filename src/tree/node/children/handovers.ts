/**
 * Handovers: a newer process has taken a child's path, and the older one finishes what it began.
 *
 * HO1. The older process keeps its session and its link, which is no longer the path's. It is told to leave in order, again and
 *      again, and gets nothing new; what it has not begun goes to the newer one.
 * HO2. One that falls silent, or takes longer than `handoverMs`, is lost, and told that it was superseded.
 *
 * Example: `shop.orders` runs a command for 20 s when its next version starts. From the next version's first word on new
 * commands go there; the older process gets `shutdown.stop`, answers its command 20 s later, and takes leave.
 */
import type { CallTable } from "../../calls/call-table.js";
import { HANDOVER_REASON } from "../../protocol/handover.js";
import type { ChildLink } from "./child-link.js";
import type { AdmissionHost, AdmissionPort } from "./admission.js";

export type HandoverHost = Pick<AdmissionHost, "core" | "voice" | "get">;

export interface HandoversPort extends Pick<AdmissionPort, "isCoordinating" | "owns"> {
  /** A process that a newer one followed has left its path, or is lost. */
  formerEnded(link: ChildLink): void;
}

/** How often the older process is told to leave, milliseconds. */
const REPEAT_MS = 250;

export class Handovers {
  readonly #host: HandoverHost;
  readonly #port: HandoversPort;
  /** Links of processes that are leaving, by session. */
  readonly #leaving = new Map<string, ChildLink>();

  constructor(host: HandoverHost, port: HandoversPort) {
    this.#host = host;
    this.#port = port;
  }

  get size(): number {
    return this.#leaving.size;
  }

  all(): Iterable<ChildLink> {
    return this.#leaving.values();
  }

  ofSession(session: string): ChildLink | undefined {
    return this.#leaving.get(session);
  }

  /** Whether this process is leaving: it has its session, and is no rival, if it answers a call that is for all of its path. */
  has(boot: string): boolean {
    for (const link of this.#leaving.values()) if (link.boot === boot) return true;
    return false;
  }

  /** The link of an older process of a path that has this call. */
  withCall(id: string, commandId: string): ChildLink | undefined {
    for (const link of this.#leaving.values()) if (link.id === id && link.calls.has(commandId)) return link;
    return undefined;
  }

  /**
   * Whether a process whose path was taken over may finish what it began. One with children cannot keep them; of one that we
   * started its supervisor wants to know the end.
   */
  canFinish(link: ChildLink): boolean {
    const { handoverMs } = this.#host.core.options;
    if (handoverMs === 0 || !this.#port.isCoordinating() || this.#port.owns(link.id)) return false;
    return link.state === "alive" && (link.report?.nodes ?? 1) <= 1 && link.onClosed === null;
  }

  /** Another link is the path's from now on. */
  begin(link: ChildLink): void {
    const { core } = this.#host;
    core.log.info(
      { event: "child.leaving", path: link.path, session: link.session },
      `child ${link.id}: ${HANDOVER_REASON}`,
    );
    this.#leaving.set(link.session, link);
    link.onClosed = () => this.#ended(link);
    link.calls.followedBy(() => this.#follower(link)); // HO1
    this.#urge(link, core.now() + core.options.handoverMs);
  }

  /** The newer process may be gone, too. */
  #follower({ id }: ChildLink): CallTable | undefined {
    const current = this.#host.get(id);
    return current?.isOpen === true ? current.calls : undefined;
  }

  #urge(link: ChildLink, deadlineAtMs: number): void {
    const { core } = this.#host;
    if (core.isOver || !link.isOpen) return;
    const leftMs = deadlineAtMs - core.now();
    if (leftMs <= 0) return link.close("child.died", "it took too long to leave its path"); // HO2
    if (link.isLost) return link.close("child.died", "it fell silent after a newer process had taken its path");
    // The process may have admitted children since its last report. They go on under its successor.
    link.sendStop(Math.ceil(leftMs), HANDOVER_REASON, "unsupervised");
    core.wait(() => this.#urge(link, deadlineAtMs), Math.ceil(Math.min(REPEAT_MS, leftMs)));
  }

  #ended(link: ChildLink): void {
    this.#leaving.delete(link.session);
    // What nobody follows, or was cancelled: no other part knows this link any more.
    link.endCalls("the process has left its path");
    const current = this.#host.get(link.id);
    if (current !== undefined && link.state === "left") current.predecessorLeft(link);
    else if (current !== undefined) this.#host.voice.fence(current, link.boot); // HO2
    this.#port.formerEnded(link);
  }
}
