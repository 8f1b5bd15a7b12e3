/** An event on its way to a shard that the caller's own node has open. The shard answers it without a promise between. */
import { decodePayload } from "../../protocol/payload.js";
import type { Shard } from "../shard/shard.js";
import type { Answered } from "../shard/steps.js";
import type { CallQueue } from "./call-queue.js";
import type { PendingCall } from "./pending-call.js";
import type { LocalHost } from "./router.js";

/** The shard calls these in the middle of its own work, so they must not give it another call at once. */
export interface LocalSendPort {
  sent(send: LocalSend, answer: unknown): void;
  notSent(send: LocalSend, error: unknown): Promise<void>;
}

export class LocalSend implements Answered {
  readonly host: LocalHost;
  readonly shard: number;
  readonly pending: PendingCall;
  /** Where later calls to the actor wait meanwhile. */
  readonly queue: CallQueue;
  readonly #port: LocalSendPort;

  constructor(port: LocalSendPort, host: LocalHost, shard: number, pending: PendingCall, queue: CallQueue) {
    this.#port = port;
    this.host = host;
    this.shard = shard;
    this.pending = pending;
    this.queue = queue;
  }

  start(open: Shard): void {
    const { id, key, data, meta } = this.pending;
    this.pending.isInFlight = true;
    try {
      open.sendFor(this, id, { event: decodePayload(data, "input"), key: key ?? undefined, meta });
    } catch (error) {
      this.reject(error);
    }
  }

  resolve(answer: unknown): void {
    this.#port.sent(this, answer);
  }

  reject(error: unknown): void {
    void this.#port.notSent(this, error);
  }
}
