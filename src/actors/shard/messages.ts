/** The encoding of a message between actors. The outbox, parked messages and dead letters all hold these bytes. */
import type { AnyEventObject } from "xstate";
import { textOf } from "../../mishaps.js";
import type { Meta } from "../../protocol/messages.js";
import { decodePayload, encodePayload } from "../../protocol/payload.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { eventProblem } from "../../statechart/view.js";
import type { OutgoingMessage } from "../kind/send-to-actor.js";
import type { ActorAddress, ActorDeadLetter } from "../kind/views.js";
import type { DeadLetter } from "../state/state.js";
import { checkId } from "./checks.js";

export interface Message {
  /** The version of this layout. */
  readonly format: 1;
  readonly from: ActorAddress;
  readonly to: ActorAddress;
  readonly event: AnyEventObject;
  readonly sentAtMs: number;
  /** The headers of the trace in which it was sent. */
  readonly meta?: Meta | undefined;
}

export interface EncodedMessage extends ActorAddress {
  readonly sentAtMs: number;
  readonly data: Uint8Array;
}

/** A dead letter before its commit. */
export interface Undeliverable {
  readonly id: string;
  readonly data: Uint8Array;
  readonly reason: string;
  /** Given if the same message may be given up again after a crash. */
  readonly key?: string;
}

/** @throws StepFailure */
export function encodeOutgoing(
  from: ActorAddress,
  { kind, id, event }: OutgoingMessage,
  sentAtMs: number,
  meta: Meta | undefined,
): EncodedMessage {
  try {
    checkId(id);
    const problem = eventProblem(event);
    if (problem !== null) throw new Error(problem);
    const data = encodeMessage({ format: 1, from, to: { kind, id }, event: event as AnyEventObject, sentAtMs, meta });
    return { kind, id, sentAtMs, data };
  } catch (thrown) {
    throw new StepFailure("notStorable", `a message to ${kind} is invalid: ${textOf(thrown)}`);
  }
}

/** @throws UnsupportedPayloadError */
export function encodeMessage(message: Message): Uint8Array {
  return new Uint8Array(encodePayload(message, "message"));
}

/** Returns null for bytes that are no message of this layout. */
export function decodeMessage(data: Uint8Array): Message | null {
  try {
    const message = decodePayload(data, "message") as Message;
    return message.format === 1 && eventProblem(message.event) === null ? message : null;
  } catch {
    return null;
  }
}

export function toDeadLetter({ id, data, reason, atMs }: DeadLetter): ActorDeadLetter {
  const { from = { kind: "", id: "" }, to = { kind: "", id }, event = { type: "" } } = decodeMessage(data) ?? {};
  return { from, to, event, reason, atMs };
}
