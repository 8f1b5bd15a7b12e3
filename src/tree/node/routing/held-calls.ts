/**
 * Keeps the calls that a deploy would otherwise fail. None of them has started, so each may go to a successor without being
 * idempotent. A call waits at the last node before the gap, in the _mailbox_ of its next hop: a child, the parent, or the
 * node's own handlers.
 *
 * HCA1. A mailbox is emptied, in order, whenever its hop changes and when its wait ends. Each call then takes its usual way,
 *       on which it is sent, kept again or rejected.
 * HCA2. The library's own calls are never kept, because they look for another host after a rejection.
 * HCA3. A node that stops keeps nothing. Its neighbours do.
 */
import type { OutgoingCall } from "../../calls/call-entry.js";
import { CallTable } from "../../calls/call-table.js";
import type { CallSink } from "../../calls/call.js";
import { isLibraryCall } from "../../protocol/direct.js";
import type { NodeCore } from "../core/core.js";

/** The hops that are no child. No id has a dot. */
export const PARENT = "..";
export const OWN_HANDLERS = ".";

/** Where a kept call goes on. */
export interface Hold {
  readonly hop: string;
  /** What `submit` gets. */
  readonly target: string;
  /** When the wait ends; Infinity if only a change of the hop ends it. */
  readonly untilMs: number;
  /** Why the call waits, for a caller whose deadline comes first. */
  readonly why: string;
  readonly way: { submit(call: OutgoingCall, target: string): void };
}

interface Mailbox {
  /** It is never open, so it only bounds the calls and watches their deadlines. */
  readonly calls: CallTable;
  readonly way: Hold["way"];
  readonly cancelTimer: (() => void) | null;
}

export class HeldCalls {
  readonly #core: NodeCore;
  readonly #mailboxes = new Map<string, Mailbox>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  /** Returns false if the call cannot wait. */
  keep(call: OutgoingCall, hold: Hold): boolean {
    const core = this.#core;
    const mayWait = !isLibraryCall(call.content.name) && call.isPooled !== true; // HCA2
    if (!mayWait || core.isLeaving || core.isOver || hold.untilMs <= core.now()) return false; // HCA3
    call.target = hold.target;
    (this.#mailboxes.get(hold.hop) ?? this.#open(hold)).calls.submit(call);
    return true;
  }

  cancel(hop: string, id: string, sink: CallSink): void {
    this.#mailboxes.get(hop)?.calls.cancel(id, sink);
  }

  /** HCA1 */
  release(hop: string): void {
    const mailbox = this.#mailboxes.get(hop);
    if (mailbox === undefined) return;
    this.#mailboxes.delete(hop);
    mailbox.cancelTimer?.();
    for (const call of mailbox.calls.takeAll()) mailbox.way.submit(call, call.target);
  }

  releaseAll(): void {
    for (const hop of Array.from(this.#mailboxes.keys())) this.release(hop);
  }

  close(why: string): void {
    for (const { calls, cancelTimer } of this.#mailboxes.values()) {
      cancelTimer?.();
      calls.close(why);
    }
    this.#mailboxes.clear();
  }

  #open({ hop, untilMs, why, way }: Hold): Mailbox {
    const core = this.#core;
    const calls = new CallTable({
      clock: core.options.clock,
      queueMax: core.options.linkQueueMax,
      firstCredit: 0,
      absence: why,
      hasHadOthers: false,
      takesUrgent: false,
      isFull: false,
      lostToBacklog: () => {},
      transmit: () => {},
      transmitCancel: () => {},
    });
    const endWait = (): void => (core.isOver ? undefined : this.release(hop));
    const cancelTimer = untilMs === Infinity ? null : core.wait(endWait, Math.ceil(untilMs - core.now()));
    const mailbox = { calls, way, cancelTimer };
    this.#mailboxes.set(hop, mailbox);
    return mailbox;
  }
}
