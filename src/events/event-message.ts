/** A post on its way to another node, as the message that brings it. */
import type { Meta } from "../tree/protocol/messages.js";
import type { Post } from "../tree/protocol/post.js";
import type { NodeCore } from "../tree/node/core/core.js";

/** Copies what it says, because the post changes if it comes back. */
export class OutgoingEvents {
  readonly kind: "command.event" | "status.event";
  seq = 0;
  readonly number: number;
  readonly path: string;
  readonly from: string;
  readonly count: number;
  readonly input: Uint8Array;
  readonly senders: Uint8Array;
  readonly restarts: number;
  readonly meta: Meta | null;
  readonly isForPool: boolean;
  minSyncVersion = 0;
  isReturned = false;
  readonly #untilMs: number;
  readonly #core: NodeCore;

  constructor(core: NodeCore, direction: "down" | "up", post: Post, number: number) {
    this.kind = direction === "down" ? "command.event" : "status.event";
    this.number = number;
    this.path = post.path;
    this.from = post.from;
    this.count = post.count;
    this.input = post.input;
    this.senders = post.senders;
    this.restarts = post.restarts;
    this.meta = post.meta;
    this.isForPool = post.isForPool;
    this.#untilMs = post.untilMs;
    this.#core = core;
  }

  /** Read when the message is written, also when it is written again. */
  get waitMs(): number {
    return Math.max(0, Math.ceil(this.#untilMs - this.#core.now()));
  }
}
