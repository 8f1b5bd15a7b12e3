/** Actor logic with which a machine sends an event to a live actor. */
import { createHash } from "node:crypto";
import { type AnyStateMachine, type EventFromLogic, fromPromise, type PromiseActorLogic } from "xstate";
import { known, record } from "../../base/option-checks.js";
import type { Endpoint } from "../../node-api/node.js";
import { detailsOf } from "../statechart/invocation.js";
import { requireHost } from "../../statechart/logic.js";
import { actorNameOf } from "../../statechart/sender-claims.js";
import type { InvocationAttempt } from "../kind/attempt.js";
import { denialOf, messengerOf } from "../kind/messenger.js";
import type { LiveAnswer } from "./api.js";
import { LiveKindHandle } from "./live-actors-of.js";
import { checkLiveKind, type LiveKind } from "./live-kind.js";
import { liveActors } from "./live.js";
import { keyOf, SEND } from "./messages.js";

/** The input of `callLive`. */
export interface CallLiveInput<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The id of the live actor. */
  readonly id: string;
  /** The event to send. */
  readonly event: EventFromLogic<Machine>;
  /** How long to wait before failing with `ACTOR_UNAVAILABLE`, in milliseconds. @default the node's `commandTimeoutMs` */
  readonly timeoutMs?: number;
}

/**
 * Returns actor logic that sends an event to a live actor in any replica. Its output is the view after the event, and its
 * error an `ActorError`, such as `ACTOR_NOT_FOUND`. If a durable actor moves and invokes it again, the live actor does not
 * apply the event twice.
 *
 * @throws InvalidOptionError
 */
export function callLive<Machine extends AnyStateMachine, Context>(
  kind: LiveKind<Machine, Context>,
): PromiseActorLogic<LiveAnswer<Machine, Context>, CallLiveInput<Machine>> {
  checkLiveKind(kind);
  return fromPromise(async ({ input, self, system, signal }) => {
    known("input", record("input", input), ["id", "event", "timeoutMs"]);
    const { id, event, ...wait } = input;
    const host = requireHost(system);
    const attempt = detailsOf(self) as InvocationAttempt | undefined;
    const options = { ...wait, signal, ...(attempt && { idempotencyKey: hashed(attempt.idempotencyKey) }) };
    const via = messengerOf(host)?.node ?? (host as Endpoint);
    const denial = denialOf(host, via, SEND);
    if (denial !== null) throw denial;
    const sender = attempt === undefined ? (actorNameOf(system) ?? (host as Endpoint).path) : keyOf(attempt);
    const answer = await LiveKindHandle.sendAs(liveActors(via).of(kind), { id, event, sender }, options);
    return answer as LiveAnswer<Machine, Context>;
  });
}

/** An invocation's key contains its actor's id, which may be as long as a key may be. */
function hashed(key: string): string {
  return createHash("sha256").update(key).digest("base64url");
}
