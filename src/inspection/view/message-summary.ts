/** What recordings and inspectors show of a message. */
import { clientName, clientsPath } from "../../tree/protocol/client-path.js";
import { type Message, STATES } from "../../tree/protocol/messages.js";
import { rootOf } from "../../tree/protocol/path.js";
import { type Payload, payloadBytes } from "../../tree/protocol/payloads/payload.js";

const PAYLOAD_MAX_BYTES = 2_048;

const UPWARD_BEATS: ReadonlySet<string> = new Set(["status.report", "ack.frame", "ack.ping", "ack.alive"]);

export function isHeartbeat(kind: string): boolean {
  return UPWARD_BEATS.has(kind) || kind.startsWith("heartbeat.");
}

/** The actor that stands for a path in an inspector. All clients of one name are one actor. */
export function actorOf(path: string): string {
  const name = clientName(path);
  return name === null || name === "*" ? path : `${clientsPath(rootOf(path))}.${name}`;
}

export function callIdOf(message: Message): string | undefined {
  if ("commandId" in message) return message.commandId;
  return "requestId" in message ? message.requestId : undefined;
}

/** Null for the answer to a direct route, which does not say. */
export function bootOfSender(handshake: Message): string | null {
  if (handshake.kind === "ready.announce") return handshake.childBoot;
  if (handshake.kind === "init.connect") return handshake.callerBoot;
  return "parentBoot" in handshake ? handshake.parentBoot : null;
}

/** Never the text of a handler's error, which may quote its input. */
export function detailOf(message: Message): string {
  if ("code" in message) return message.handlerCode || message.code;
  if ("reason" in message) return message.reason;
  if ("state" in message) return STATES[message.state] ?? "";
  if ("target" in message) return message.target === "" ? "" : `for ${message.target}`;
  if ("path" in message) return `for ${message.path}`;
  return message.kind === "sync.full" ? `version ${message.version}` : "";
}

/** A copy; undefined if the message has none, or a large one. */
export function smallPayloadOf(message: Message): Uint8Array | undefined {
  const payload = payloadOf(message);
  if (payload === undefined || payload.length === 0 || payload.length > PAYLOAD_MAX_BYTES) return undefined;
  return new Uint8Array(payloadBytes(payload));
}

function payloadOf(message: Message): Payload | undefined {
  if ("input" in message) return message.input;
  if (message.kind === "status.data" && message.isState === true) return message.data;
  return "output" in message ? message.output : undefined;
}
