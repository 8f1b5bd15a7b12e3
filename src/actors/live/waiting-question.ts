/** Ties a question that waits in memory for a live or durable actor to its ask. */
import type { NodeCore } from "../../tree/node/core/core.js";
import { openAsksOf } from "../../events/open-asks.js";
import { addressOf, replyToOf } from "../../tree/protocol/reply.js";

/** Calls `send`, with a signal if the event is a question. If its ask is abandoned, the signal aborts and this resolves. */
export function untilAbandoned(
  core: NodeCore,
  event: unknown,
  send: (options: { signal?: AbortSignal }) => Promise<unknown>,
): Promise<unknown> {
  const askId = addressOf(replyToOf(event))?.askId;
  if (askId === undefined) return send({});
  const withdrawal = new AbortController();
  // A question that can leave at once still does, as it would for a node.
  const forget = openAsksOf(core).whenAbandoned(askId, () => core.wait(() => withdrawal.abort(), 0));
  const unlessWithdrawn = (error: unknown): void => {
    if (!withdrawal.signal.aborted) throw error;
  };
  return send({ signal: withdrawal.signal }).catch(unlessWithdrawn).finally(forget);
}
