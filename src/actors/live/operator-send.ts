/** Sends an operator's event to a live actor. It needs no kind object, and makes one attempt, so the event is never doubled. */
import { randomId } from "../../base/time/clock.js";
import type { Endpoint } from "../../node-api/node.js";
import { operatorName } from "../../tree/protocol/machine-events.js";
import type { EventOutcome } from "../../statechart/event-outcome.js";
import { checkEvent } from "../shard/checks.js";
import { clientOf } from "./client.js";
import { encodeArgument, roomBytesOf } from "./encoded-views.js";
import { type Address, keyOf, notFound, type Result, SEND, type SendRequest, viewIn } from "./messages.js";

export interface OperatorEvent extends Address {
  readonly event: unknown;
  /** The person. */
  readonly who: string;
}

/** @throws ActorError, CommandError */
export async function sendAsOperator(
  endpoint: Endpoint,
  { kind, id, event, who }: OperatorEvent,
  within: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<EventOutcome> {
  checkEvent(kind, id, event);
  const address = { kind, id };
  const client = clientOf(endpoint);
  const encoded = encodeArgument(address, "event", event, roomBytesOf(client.core));
  const route = await client.read(kind, within, () => client.locator.find(keyOf(address)));
  if (route === null) throw notFound(address);
  const request: SendRequest = {
    ...address,
    boot: route.boot,
    serial: route.serial,
    // The numbers of this node's own calls must not be passed.
    caller: randomId(client.core.options.random, 12),
    items: [{ number: 1, event: encoded, idempotencyKey: null, sender: operatorName(who) }],
    stepsMaxMs: within.timeoutMs,
  };
  const results = await client.runtime.caller.call<readonly Result[] | null>(route.path, SEND, request, within);
  const result = results?.[0];
  if (result !== undefined) return viewIn(result) as EventOutcome;
  client.locator.doubt(route.path);
  throw notFound(address);
}
