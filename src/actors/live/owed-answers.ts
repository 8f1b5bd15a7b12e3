/**
 * Lets a node's live actors answer the questions that they have taken when its stop begins. Stopped at once, they would
 * refuse them. Later questions are not waited for, so that busy actors do not prolong the stop.
 */
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { untilTrue } from "../../tree/node/ending/shutdown.js";
import { questionsInFlight } from "./live-outbox.js";
import type { LocalActors } from "./local-actors.js";

/** `prepareStop` has half of the stop's time. The rest of that half is for the actors' last events and broadcasts. */
const STOP_SHARE = 0.4;

/** Resolves when the questions are answered or have left the node, or the time is over. Returns null if there are none. */
export function untilAnswered(node: Endpoint, actors: LocalActors): Promise<void> | null {
  const replyTos = new Set(actors.all().flatMap((actor) => actor.owedReplies));
  if (replyTos.size === 0) return null;
  const { core, ending } = runtimeOf(node);
  const isAwaited = (replyTo: string): boolean => replyTos.has(replyTo);
  // An actor may pass a question on to another one that stops with it.
  const areAnswered = (): boolean =>
    !questionsInFlight(node).some(isAwaited) && !actors.all().some((actor) => actor.owedReplies.some(isAwaited));
  const deadlineAtMs = (): number => ending.departure.settledAtMs(STOP_SHARE);
  return untilTrue(core, areAnswered, { deadlineAtMs, wait: core.wait.bind(core) });
}
