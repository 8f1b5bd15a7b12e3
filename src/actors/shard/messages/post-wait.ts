/** The wait of a call or message that finds no actor, for a creation that a transaction may have committed. */
import { codeOf, textOf } from "../../../base/mishaps.js";
import { onAbort } from "../../../base/shared-listeners.js";
import type { ShardContext } from "../context.js";
import { warnOfUnknownOrder } from "../steps/catch-up.js";

/** A caller needs its answer before its timeout. A message has time, and would become a dead letter. */
const WAIT_SECONDS_MAX = { call: 5, message: 30 } as const;

/**
 * Resolves when the posts that were committed before the call are stored with their actors, or the shard has ended.
 * As in a catch-up, a failed read is repeated each second, and the wait ends with a warning if it makes no progress.
 */
export function waitForPosts(context: ShardContext, id: string, waiter: "call" | "message"): Promise<void> {
  const { posts, clock, signal } = context;
  if (posts === undefined || context.hasEnded) return Promise.resolve();
  const secondsMax = WAIT_SECONDS_MAX[waiter];
  let secondsLeft: number = secondsMax;
  let { delivered } = posts;
  let failure: unknown;
  let isReading = false;
  return new Promise((resolve) => {
    const end = (): void => {
      unsubscribe();
      clock.clearTimeout(timer);
      resolve();
    };
    const read = (): void => {
      isReading = true;
      posts.flush().then(end, (error: unknown) => {
        failure = error;
        isReading = false;
      });
    };
    const giveUp = (): void => {
      const problem = failure === undefined ? "no answer yet" : textOf(failure);
      const text = `counts as missing after ${secondsMax} s, although its posts are unread (${problem}); they may include its creation`;
      warnOfUnknownOrder(context, id, text);
      end();
    };
    const tick = (): void => {
      // A closing shard rejects posts. Its next owner gets them, and the call too.
      const isClosing = codeOf(failure) === "ACTOR_UNAVAILABLE";
      if (posts.delivered === delivered && !isClosing) secondsLeft--;
      delivered = posts.delivered;
      if (secondsLeft === 0) return giveUp();
      timer = clock.setTimeout(tick, 1_000);
      if (!isReading) read();
    };
    const unsubscribe = onAbort(signal, end);
    let timer = clock.setTimeout(tick, 1_000);
    read();
  });
}
