/**
 * User payloads: one MessagePack value each, opaque to everyone between caller and handler.
 *
 * Allowed are JSON values, Uint8Array, Buffer, Date and 64-bit bigint. Properties that are undefined are omitted, as in JSON.
 * Everything else is refused at the call, because it would arrive as something else.
 */
import { UnsupportedPayloadError } from "../../../base/errors.js";
import { isBytes, isDate } from "../../../base/realms.js";
import { withPlainBytesAt } from "./buffers.js";
import { packr } from "../msgpack.js";
import { PayloadCopy } from "./payload-copy.js";
import { decodeValue } from "./payload-decoder.js";
import { PayloadEncoder } from "./payload-encoder.js";
import { PayloadPieces } from "./payload-pieces.js";
import type { Writer } from "../writer.js";
import { survey } from "../well-formed.js";
import { toRecord, unpackWithWholeTexts } from "../whole-texts.js";

const sent = new PayloadEncoder();
const kept = new PayloadEncoder();

const PAYLOADS = { allowTimestamps: true };

/** An input or a result on its way. */
export type Payload = Uint8Array | PayloadCopy | PayloadPieces;

/** Zero bytes stand for undefined. */
export const UNDEFINED_PAYLOAD: Uint8Array = new Uint8Array(0);

/**
 * Encodes a payload that is let go once it has arrived.
 *
 * @param field how errors name the value, for example "input"
 * @throws UnsupportedPayloadError naming the path of the first part that cannot travel
 */
export function encodePayload(value: unknown, field: string): Uint8Array {
  return encodeBy(sent, value, field);
}

/** As `encodePayload`, for what is kept for long: it keeps none of the other payloads alive. */
export function encodeKept(value: unknown, field: string): Uint8Array {
  return encodeBy(kept, value, field);
}

/**
 * Copies a list or map of plain JSON that takes `copyBytesMax` at most, and encodes anything else.
 *
 * @param field how errors name the value
 * @param isKept whether the payload may be kept for long, and so must keep nothing else alive
 * @throws UnsupportedPayloadError
 */
export function toPayload(value: unknown, field: string, copyBytesMax: number, isKept = field === "result"): Payload {
  const encoder = isKept ? kept : sent;
  if (copyBytesMax <= 0 || typeof value !== "object" || value === null) return encodeBy(encoder, value, field);
  const copy = new PayloadCopy(value, isKept, copyBytesMax);
  return copy.length <= copyBytesMax ? copy : encodeBy(encoder, copy.value, field);
}

/** As it is written on the wire. */
export function payloadBytes(payload: Payload): Uint8Array {
  if (payload instanceof PayloadPieces) return payload.join();
  return payload instanceof PayloadCopy ? encodePayload(payload.value, "payload") : payload;
}

/** Writes it as a field of the type `bin`. */
export function writePayload(writer: Writer, payload: Payload): void {
  if (!(payload instanceof PayloadPieces)) return writer.bin(payloadBytes(payload));
  writer.openBin(payload.length);
  for (const piece of payload.pieces) writer.raw(piece);
}

/** To be kept: bytes are a view of all that came with them. */
export function detached(payload: Payload): Payload {
  return payload instanceof PayloadCopy ? payload : new Uint8Array(payloadBytes(payload));
}

function encodeBy(encoder: PayloadEncoder, value: unknown, field: string): Uint8Array {
  if (value === undefined) return UNDEFINED_PAYLOAD;
  const encoded = encoder.encode(value);
  if (encoded instanceof Uint8Array) return encoded;
  throw new UnsupportedPayloadError(`${field}${encoded.place}`, encoded.rule);
}

/**
 * Decodes a payload.
 *
 * @throws UnsupportedPayloadError when the bytes are no payload
 */
export function decodePayload(payload: Payload, field: string): unknown {
  if (payload instanceof PayloadCopy) return payload.read();
  if (payload instanceof PayloadPieces) return decodePayload(payload.join(), field);
  if (payload.length === 0) return undefined;
  try {
    return decodeValue(payload);
  } catch {
    // Other keys, no payload, or names that cannot be set since somebody has frozen what all objects inherit.
    return decodeRarely(payload, field);
  }
}

/** Null for a garbled payload. */
export function decodeOrNull(payload: Payload): unknown {
  try {
    return decodePayload(payload, "payload");
  } catch {
    return null;
  }
}

/** Returns the payload for a reader that knows only standard MessagePack: the same one, unless it has a `Buffer`. */
export function withPlainBytes(payload: Uint8Array): Uint8Array {
  const { end, buffers } = survey(payload, 0, PAYLOADS);
  return end === payload.length ? withPlainBytesAt(payload, buffers ?? []) : payload;
}

/** Payloads with unusual keys, and what is none. */
function decodeRarely(bytes: Uint8Array, field: string): unknown {
  const { end, hasBinary, hasByteOrderMark } = survey(bytes, 0, PAYLOADS);
  if (end !== bytes.length) throw malformed(field);
  try {
    const plain = withPlainBytes(bytes);
    const value: unknown = hasByteOrderMark ? unpackWithWholeTexts(plain, packr, toRecord) : packr.unpack(plain);
    return hasBinary ? withPlainBinary(value) : value;
  } catch {
    throw malformed(field);
  }
}

function malformed(field: string): UnsupportedPayloadError {
  return new UnsupportedPayloadError(
    field,
    "is not a well-formed MessagePack payload; check the process that wrote it",
  );
}

/** Replaces Node's Buffers, which are views into the received message, by copies. */
function withPlainBinary(value: unknown): unknown {
  if (typeof value !== "object" || value === null || isDate(value)) return value;
  if (isBytes(value)) return new Uint8Array(value);
  const holder = value as Record<string, unknown>;
  for (const key of Object.keys(holder)) holder[key] = withPlainBinary(holder[key]);
  return holder;
}
