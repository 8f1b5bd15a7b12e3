/**
 * Applies the load shedder to the calls that wait for a full link. The link would otherwise always carry the oldest
 * call, which expires on its way. A call's duration counts from when it is sent, so it includes the link's own queue.
 */
import type { Clock } from "../../base/time/clock.js";
import type { CallEntry } from "./call-entry.js";
import { LoadShedder, type TimedCall } from "./load-shedder.js";

export interface LinkShedderPort {
  readonly clock: Clock;
  /** A call of this operation was lost because the link is full. */
  lostToBacklog(name: string): void;
}

interface WaitingCall extends TimedCall {
  sentAtMs: number | null;
}

export class LinkShedder {
  readonly #port: LinkShedderPort;
  readonly #shedder = new LoadShedder();
  readonly #calls = new Map<CallEntry, WaitingCall>();

  constructor(port: LinkShedderPort) {
    this.#port = port;
  }

  /** All calls that have waited for the link have ended. */
  get isIdle(): boolean {
    return this.#calls.size === 0;
  }

  waits(entry: CallEntry): void {
    if (this.#calls.has(entry)) return;
    const { name, deadlineAtMs } = entry.call.content;
    this.#calls.set(entry, { name, deadlineAtMs, timeoutMs: deadlineAtMs - this.#port.clock.now(), sentAtMs: null });
  }

  /** Decides whether the call is to be rejected instead of sent. Ask only while another call can take its place. */
  skips(entry: CallEntry): boolean {
    const call = this.#calls.get(entry);
    if (call === undefined || entry.state !== "queued" || entry.isShared || entry.call.content.urgent) return false;
    const isSkipped = this.#shedder.skips(call, this.#port.clock.now());
    if (isSkipped) this.#port.lostToBacklog(call.name);
    return isSkipped;
  }

  sent(entry: CallEntry): void {
    const call = this.#calls.get(entry);
    if (call !== undefined) call.sentAtMs = this.#port.clock.now();
  }

  /** The call has left the table, in whatever way. */
  ended(entry: CallEntry): void {
    const call = this.#calls.get(entry);
    if (call === undefined) return;
    this.#calls.delete(entry);
    const nowMs = this.#port.clock.now();
    const ranMs = nowMs - (call.sentAtMs ?? nowMs);
    if (entry.state === "completed") this.#shedder.took(call.name, ranMs, nowMs);
    else if (this.#shedder.aborted(call, ranMs, nowMs)) this.#port.lostToBacklog(call.name);
  }
}
