/** Applies the items of one caller to a live actor of this replica. */
import { isOperatorName } from "../../tree/protocol/machine-events.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import { claimedSender } from "../../statechart/sender-claims.js";
import type { Sender } from "../../statechart/steps/step-marks.js";
import type { MachineView } from "../../statechart/view.js";
import { bytesOf, encodeOutcome, encodeView } from "./encoded-views.js";
import type { LiveActor } from "./live-actor.js";
import { failed, type Result, type SendItem, type SendRequest } from "./messages.js";
import { Stopwatch, withStepsMs } from "../shard/steps/stopwatch.js";
import { mustYield, yielded } from "../../base/time/yielding.js";

/** `from` is the calling node. Returns a promise only if the event has to wait. */
export function answerItem(
  actor: LiveActor,
  caller: string,
  from: Sender | null,
  { event, number, idempotencyKey, sender }: SendItem,
  roomBytes: number,
): Result | Promise<Result> {
  if (event === null) return encodeView(actor, actor.read(), roomBytes);
  const encode = (view: MachineView): Result =>
    isOperatorName(sender) ? encodeOutcome(view) : encodeView(actor, view, roomBytes);
  try {
    const view = actor.send(
      decodePayload(event, "event"),
      { caller, number, idempotencyKey },
      claimedSender(sender, from),
    );
    return view instanceof Promise ? view.then(encode, failed) : encode(view);
  } catch (error) {
    return failed(error);
  }
}

/** Answers the first items. The others are not applied, because the message is full, the steps are slow or the actor has ended. */
export async function answerItems(
  actor: LiveActor,
  { caller, items, stepsMaxMs }: Pick<SendRequest, "caller" | "items" | "stepsMaxMs">,
  from: Sender | null,
  roomBytes: number,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  const stopwatch = new Stopwatch();
  let bytes = 0;
  for (const item of items) {
    if (item.event !== null && mustYield(actor.clock)) await yielded("event");
    if (bytes >= roomBytes || actor.end !== null) break;
    stopwatch.mark(actor.clock.now());
    const answer = answerItem(actor, caller, from, item, roomBytes);
    const result = answer instanceof Promise ? await answer : answer;
    bytes += bytesOf(result);
    results.push(result);
    stopwatch.mark(actor.clock.now());
    if (stopwatch.stepsMs > stepsMaxMs) break;
  }
  return withStepsMs(results, stopwatch.stepsMs);
}
