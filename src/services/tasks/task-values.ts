/**
 * Users' values on their way through the board. All but numbers travel encoded: the host never looks into them, later changes to them do not
 * count, and what cannot travel is refused at its own call, not with the batch that it would be in.
 */
import { refuseBytes } from "../../../machines/tasks/refusals.js";
import { VALUE_BYTES_LIMIT } from "../../../machines/tasks/requests.js";
import { RequestRefusedError } from "../../errors.js";
import { decodePayload, encodePayload } from "../../protocol/payload.js";
import { isBytes } from "../../realms.js";

/** Up to so many bytes are kept as base64: an array of bytes takes 200 more of the host's memory than a text. */
const AS_TEXT_BYTES_MAX = 192;
/** Of messages for people. */
const SAID_LENGTH_MAX = 1_000;

/** @throws UnsupportedPayloadError, RequestRefusedError (`TOO_LARGE`) for what no host takes */
export function packValue(field: string, value: unknown): unknown {
  if (value === undefined || value === null || Number.isFinite(value)) return value;
  const bytes = encodePayload(value, field);
  const refusal = refuseBytes(field, bytes.length, { valueBytesMax: VALUE_BYTES_LIMIT });
  if (refusal !== null) throw new RequestRefusedError(refusal);
  return bytes.length > AS_TEXT_BYTES_MAX
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

export function unpackValue(value: unknown): unknown {
  if (typeof value === "string") return decodePayload(Buffer.from(value, "base64"), "value");
  return typeof value === "object" && value !== null && isBytes(value) ? decodePayload(value, "value") : value;
}

/** A message that can travel and be kept, whatever it was. */
export function shortText(text: string): string {
  return (text.length > SAID_LENGTH_MAX ? `${text.slice(0, SAID_LENGTH_MAX)}…` : text).toWellFormed();
}
