/**
 * What is said in place of a message that is larger than what the transport carries by now, as after a server was given a
 * smaller limit: its place in the sequence must not stay empty, or all that follows would wait for it for ever, and whoever
 * waits for an answer gets one.
 */
import { isUp } from "./layouts.js";
import {
  type CommandRun,
  type EventMessage,
  type Message,
  type StatusCall,
  STATUSES,
  type StatusRequest,
} from "./messages.js";
import { UNDEFINED_PAYLOAD } from "./payloads/payload.js";

const FAILED = STATUSES.indexOf("failed");

const failure = {
  status: FAILED,
  code: "RESULT_NOT_SENDABLE",
  message: "the result is larger than what the transport carries by now",
  handlerCode: "",
} as const;

const nothingMore = { retryable: false, details: UNDEFINED_PAYLOAD } as const;

/** The same message where there is nothing shorter. */
export function abridged(message: Message): Message {
  const { kind, seq } = message;
  switch (kind) {
    case "command.run":
      return message.name === "" ? nothing(message) : withoutContent(message);
    case "status.request":
    case "status.call":
      return message.name === "" ? nothing(message) : withoutContent(message);
    case "command.event":
    case "status.event":
      return message.input.length === 0 ? nothing(message) : withoutEvents(message);
    case "complete.command":
      return { kind: "error.command", seq, commandId: message.commandId, ...failure, ...nothingMore };
    case "error.command":
      return message.details.length === 0 ? nothing(message) : { ...message, details: UNDEFINED_PAYLOAD };
    case "command.reply":
      if (message.details.length > 0) return { ...message, details: UNDEFINED_PAYLOAD };
      return message.status === FAILED
        ? nothing(message)
        : { kind, seq, requestId: message.requestId, ...failure, output: UNDEFINED_PAYLOAD, ...nothingMore };
    case "ack.frame":
    case "heartbeat.ack":
      return message;
    default:
      return nothing(message);
  }
}

/**
 * A call without a name is served by nobody. Whoever had the whole one before answers that, since it knows its id; whoever
 * did not tells that nothing has begun.
 */
function withoutContent(call: CommandRun | StatusRequest | StatusCall): Message {
  const { seq, deadlineMs, urgent } = call;
  const short = { seq, deadlineMs, name: "", input: UNDEFINED_PAYLOAD, meta: null, origin: null, urgent };
  switch (call.kind) {
    case "status.request":
      return { kind: call.kind, requestId: call.requestId, ...short };
    case "status.call":
      return { kind: call.kind, requestId: call.requestId, path: call.path, idempotent: call.idempotent, ...short };
    default: {
      const { kind, commandId, target, idempotent } = call;
      return { kind, commandId, target, idempotent, minSyncVersion: 0, ...short };
    }
  }
}

/** Its receiver reports the events as dropped. */
function withoutEvents(message: EventMessage): Message {
  const { kind, seq, number, path, from, count, waitMs, restarts, isForPool, isReturned } = message;
  const empty = { input: UNDEFINED_PAYLOAD, senders: UNDEFINED_PAYLOAD, minSyncVersion: 0, meta: null };
  return { kind, seq, number, path, from, count, waitMs, restarts, isForPool, isReturned, ...empty };
}

/** Takes the place of a message, and asks no more than to be acknowledged. */
function nothing(message: Message): Message {
  return { kind: isUp(message) ? "ack.frame" : "heartbeat.ack", seq: message.seq };
}
