/**
 * The last step of a graceful stop: the node hands over the events that still wait, and tells its children and its parent that
 * it leaves. It also tells its children that it has answered each call that it has begun, so that they can send the others to
 * its successor.
 */
import type { ChildLink } from "../children/child-link.js";
import type { Children } from "../children/children.js";
import type { NodeCore } from "../core/core.js";
import type { EndReason } from "../core/events.js";
import type { Uplink } from "../parent/uplink.js";
import { deliverOnWire, type Patience, untilHeard, untilTrue } from "./shutdown.js";
import type { StopTime } from "./stop-time.js";

export interface FarewellPort {
  readonly core: NodeCore;
  readonly children: Children;
  readonly uplink: Uplink | null;
  readonly reporter: { readonly reported: { flush(): void } | null };
  readonly work: { readonly isRelayingRequests: boolean; flushDocuments(): void };
  /** These two are described in `feature.ts`. The wait is null if no feature has one. */
  lastWait(): (() => boolean) | null;
  prepareFarewell(): void;
}

/** What a leaving node waits for its parent's acknowledgement at least, milliseconds. */
export const LINGER_MIN_MS = 50;

export class Farewell {
  /** Each call of a child that the node has begun has its answer, and it begins no more. */
  hasAnswered = false;
  /** The parent was told that the node has ended. */
  isSaid = false;
  readonly #port: FarewellPort;
  readonly #time: StopTime;
  readonly #goesOn: (link: ChildLink) => boolean;

  /** `goesOn` says whether a child outlives the node. */
  constructor(port: FarewellPort, time: StopTime, goesOn: (link: ChildLink) => boolean) {
    this.#port = port;
    this.#time = time;
    this.#goesOn = goesOn;
  }

  /** Returns null if the node can end at once. */
  say(reason: EndReason, why: string, how: { readonly isTree: boolean }): Promise<void> | null {
    this.#port.work.flushDocuments();
    this.#handOver();
    const delivered = this.#untilDelivered();
    if (delivered === null) return this.#leave(reason, why, how);
    return delivered.then(() => this.#leave(reason, why, how) ?? undefined);
  }

  #leave(reason: EndReason, why: string, { isTree }: { readonly isTree: boolean }): Promise<void> | null {
    const { core, uplink } = this.#port;
    if (core.isOver) return null;
    this.#leaveChildren(why, { staysOpen: false, mayBroadcast: !isTree });
    uplink?.announcer.retire();
    if (!uplink?.channel) return null;
    const result = core.machine?.result;
    const isResultAwaited = Boolean(result) && uplink.isFollowed;
    const isOwing = isResultAwaited || uplink.channel.acknowledgedSeq < uplink.channel.sentSeq;
    this.#port.reporter.reported?.flush();
    if (reason === "shutdown") uplink.send({ kind: "complete.shutdown", seq: 0, ...(result && { result }) });
    else uplink.send({ kind: "status.leaving", seq: 0, reason: why, ...(result && { result }) });
    this.isSaid = true;
    // Of what is sent after the farewell, such as refusals, nothing is acknowledged any more.
    return deliverOnWire(uplink) ? null : untilHeard(core, uplink, this.#lastPatience(isOwing));
  }

  /**
   * For the stop hook in which a root resigns. Its children may follow a standby from then on, so they get their events and
   * its last word first. Their sessions stay open for the other hooks.
   */
  async handOverEarly(why: string): Promise<void> {
    if (this.#port.core.isOver) return;
    this.#handOver();
    if (this.hasAnswered) this.#leaveChildren(why, { staysOpen: true, mayBroadcast: false });
    await this.#untilDelivered();
  }

  /** Returns null if there is nothing to wait for. */
  #untilDelivered(): Promise<void> | null {
    const isDelivered = this.#port.lastWait();
    return isDelivered?.() === false ? untilTrue(this.#port.core, isDelivered, this.#time.forLastWords) : null;
  }

  #handOver(): void {
    this.hasAnswered = !this.#port.work.isRelayingRequests;
    this.#port.prepareFarewell();
  }

  /** A broadcast never says that all is answered: it also reaches a child that was declared dead, and so has missed answers. */
  #leaveChildren(reason: string, how: { readonly staysOpen: boolean; readonly mayBroadcast: boolean }): void {
    const { core, children } = this.#port;
    const lastWord = { hasAnswered: this.hasAnswered, staysOpen: how.staysOpen };
    for (const { channel } of children.open()) channel?.flushAll();
    if (this.hasAnswered || !how.mayBroadcast)
      for (const link of Array.from(children.everyone()))
        if (this.#goesOn(link)) children.sendLeaving(link, reason, lastWord);
    if (how.mayBroadcast && !core.isClient) children.sendLeavingToAll(reason);
  }

  /**
   * A parent that does not hear the farewell within the time in which silence means death knows no less. While the transport is
   * disconnected nobody hears anything: then answers, for which callers wait, are worth nearly all the time that there is, and a mere farewell none.
   */
  #lastPatience(isOwing: boolean): Patience {
    const { core } = this.#port;
    const { transport, failureDetector } = core.options;
    const time = this.#time;
    const startedAtMs = core.now();
    let audibleAtMs = startedAtMs;
    const untilMs = (): number => {
      if (transport.connected) return Math.min(audibleAtMs + failureDetector.deadMs, time.deadlineAtMs);
      audibleAtMs = core.now();
      return isOwing ? time.deadlineAtMs - time.leaveMs : startedAtMs;
    };
    return time.until(() => Math.max(startedAtMs + LINGER_MIN_MS, untilMs()));
  }
}
