/** The asks that wait in this thread's memory for their replies, and the questions that wait here for their receivers. */
import { rememberLatest } from "../base/remember-latest.js";
import { OWED_MAX } from "../statechart/owed-replies.js";
import type { Meta } from "../tree/protocol/messages.js";
import { isPath } from "../tree/protocol/path.js";
import { addressOf, type Reply } from "../tree/protocol/reply.js";
import type { Sender } from "../statechart/steps/step-marks.js";
import type { NodeCore } from "../tree/node/core/core.js";

/** How a reply has come. */
export interface ReplyOrigin {
  /** The node that has sent it. */
  readonly from: string;
  readonly sender: Sender | null;
  readonly meta: Meta | null;
}

export type ReplyTaker = (reply: Reply, origin: ReplyOrigin) => void;

/** The receiver that an ask has named, and when the ask times out. */
interface Expectation {
  readonly receiver: string;
  readonly untilMs: number;
}

export class OpenAsks {
  /** By the ask's id, as is the next one. A durable asker is not here, because it finds its asks in its snapshot. */
  readonly takers: Map<string, ReplyTaker> = new Map();
  readonly #withdrawals = new Map<string, Set<() => void>>();
  /** By the ask's id. They are bounded and expire, because the ask of a durable actor may end in another process. */
  readonly #expectations = new Map<string, Expectation>();

  /** Does nothing for a node's path, because only the senders to actors call `awaitsReplyOf`. */
  expect(askId: string, expectation: Expectation): void {
    if (isPath(expectation.receiver)) return;
    rememberLatest(this.#expectations, askId, expectation, OWED_MAX);
  }

  /** Whether an ask that began in this thread has named this receiver, and still waits. */
  awaitsReplyOf(receiver: string, replyTo: string, nowMs: number): boolean {
    const expectation = this.#expectations.get(addressOf(replyTo)?.askId ?? "");
    return expectation?.receiver === receiver && nowMs < expectation.untilMs;
  }

  end(askId: string): void {
    this.takers.delete(askId);
    this.#expectations.delete(askId);
  }

  /** Calls back if the ask ends without a reply, until the returned function is called. */
  whenAbandoned(askId: string, withdraw: () => void): () => void {
    const withdrawals = this.#withdrawals.get(askId) ?? new Set();
    this.#withdrawals.set(askId, withdrawals.add(withdraw));
    return () => {
      withdrawals.delete(withdraw);
      if (withdrawals.size === 0 && this.#withdrawals.get(askId) === withdrawals) this.#withdrawals.delete(askId);
    };
  }

  abandon(askId: string): void {
    const withdrawals = this.#withdrawals.get(askId) ?? [];
    this.#withdrawals.delete(askId);
    for (const withdraw of withdrawals) withdraw();
  }
}

/** By transport, because an ancestor in the same thread may send a node's question. */
const byTransport = new WeakMap<object, OpenAsks>();

export function openAsksOf({ options: { transport } }: NodeCore): OpenAsks {
  let asks = byTransport.get(transport);
  if (asks === undefined) byTransport.set(transport, (asks = new OpenAsks()));
  return asks;
}
