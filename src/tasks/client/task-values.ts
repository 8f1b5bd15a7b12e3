/**
 * Users' values on their way through the board. All but numbers travel encoded: the host never looks into them, later changes to them do not
 * count, and what cannot travel is refused at its own call, not with the batch that it would be in.
 */
import { exceedsBytes } from "../../../machines/state/value-size.js";
import type { TaskRefusal } from "../../../machines/tasks/refusals.js";
import { VALUE_BYTES_LIMIT } from "../../../machines/tasks/requests.js";
import { RequestRefusedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { decodePayload, encodePayload } from "../../tree/protocol/payloads/payload.js";
import { DEPTH_MAX } from "../../tree/protocol/well-formed.js";
import { isBytes, isPlainPrototype } from "../../base/realms.js";
import { isSparse } from "../../base/sparse-arrays.js";

/** Up to so many bytes are kept as base64: an array of bytes takes 200 more of the host's memory than a text. */
const AS_TEXT_BYTES_MAX = 192;

/** A value that no root accepts. `RemoteBoard.namingLimit` replaces this error by one with the root's own limit. */
export class OversizedError extends RequestRefusedError {
  readonly #field: string;

  constructor(field: string) {
    super(tooLarge(field, `${VALUE_BYTES_LIMIT} bytes, and the root's valueBytesMax (65536 by default)`, {}));
    this.#field = field;
  }

  withLimit(valueBytesMax: number): RequestRefusedError {
    return new RequestRefusedError(tooLarge(this.#field, `${valueBytesMax} bytes (valueBytesMax)`, { valueBytesMax }));
  }
}

function tooLarge(field: string, limit: string, details: object): TaskRefusal {
  const message = `${field} is larger than ${limit}: write it to a file or a database, and pass a reference`;
  return { code: "TOO_LARGE", message, details: { field, ...details } };
}

/** As `packValue`, for what a handler produced, which is repaired if need be. */
export function packResult(field: string, value: unknown, pack: typeof packValue = packValue): unknown {
  try {
    return pack(field, value);
  } catch (error) {
    if (codeOf(error) !== "UNSUPPORTED_PAYLOAD") throw error;
    return pack(field, repairedResult(value, error));
  }
}

/**
 * Returns a copy in which `undefined` in a list is null, as in JSON.
 * Throws `error` for a cycle, for what is nested too deeply, and for a list with too many holes.
 */
export function repairedResult(value: unknown, error: unknown, outer: Set<unknown> = new Set()): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value) && !isPlainPrototype(Object.getPrototypeOf(value) as object | null)) return value;
  if (outer.has(value) || outer.size > DEPTH_MAX) throw error;
  // Each hole would become a null, of one byte.
  if (Array.isArray(value) && value.length > VALUE_BYTES_LIMIT && isSparse(value)) throw error;
  outer.add(value);
  const copy = Array.isArray(value)
    ? Array.from(value, (item: unknown) => repairedResult(item ?? null, error, outer))
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, repairedResult(item, error, outer)]));
  outer.delete(value);
  return copy;
}

/** @throws UnsupportedPayloadError, OversizedError */
export function packValue(field: string, value: unknown): unknown {
  if (value === undefined || value === null || Number.isFinite(value)) return value;
  const bytes = exceedsBytes(value, VALUE_BYTES_LIMIT) ? null : encodePayload(value, field);
  if (bytes === null || bytes.length > VALUE_BYTES_LIMIT) throw new OversizedError(field);
  return bytes.length > AS_TEXT_BYTES_MAX
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

export function unpackValue(value: unknown): unknown {
  if (typeof value === "string") return decodePayload(Buffer.from(value, "base64"), "value");
  return typeof value === "object" && value !== null && isBytes(value) ? decodePayload(value, "value") : value;
}
