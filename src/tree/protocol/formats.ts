/** Maps each type of field to the value that msgpackr packs, and back from the value that it unpacks. */
import { ACKS_MAX, isEpoch, isId, isMeta, isText, isUint, META_ENTRIES_MAX, NOTHING, sendableText } from "./fields.js";
import type { FieldType, Meta, Origin } from "./messages.js";
import { plainView } from "./msgpack.js";
import { isPath } from "./path.js";
import { type Payload, payloadBytes } from "./payloads/payload.js";

interface FieldFormat {
  toWire(value: unknown): unknown;
  /** Returns undefined if the value is not of this type. */
  fromWire(value: unknown): unknown;
  /** What an optional field is when it is missing. */
  readonly empty: unknown;
}

export const FIELD_FORMATS: Readonly<Record<FieldType, FieldFormat>> = {
  // Durations can have fractions, for which the receiver would drop the frame.
  uint: { toWire: Math.trunc, fromWire: (value) => (isUint(value) ? value : undefined), empty: 0 },
  bool: { toWire: Boolean, fromWire: (value) => (typeof value === "boolean" ? value : undefined), empty: false },
  id: { toWire: idToWire, fromWire: (value) => (isId(value) ? value : undefined), empty: "" },
  text: { toWire: sendableText, fromWire: (value) => (isText(value) ? value : undefined), empty: "" },
  target: { toWire: unchanged, fromWire: (value) => (isTarget(value) ? value : undefined), empty: "" },
  epoch: { toWire: epochToWire, fromWire: (value) => (isEpoch(value) ? Object.freeze(value) : undefined), empty: [] },
  acks: { toWire: unchanged, fromWire: (value) => (isAcks(value) ? value : undefined), empty: [] },
  bin: { toWire: binToWire, fromWire: (value) => (value instanceof Uint8Array ? value : undefined), empty: NOTHING },
  meta: { toWire: unchanged, fromWire: metaFromWire, empty: null },
  origin: { toWire: originToWire, fromWire: originFromWire, empty: null },
};

/** Whether an optional field with this result of `toWire` is left out at the end of a message. */
export function isEmpty(value: unknown): boolean {
  if (typeof value === "number") return !(value > 0);
  return value instanceof Uint8Array || Array.isArray(value) ? value.length === 0 : !value;
}

function unchanged(value: unknown): unknown {
  return value;
}

/** msgpackr writes half of a surrogate pair as invalid UTF-8. */
function idToWire(id: string): string {
  return id.toWellFormed();
}

function epochToWire(epoch: readonly number[]): number[] {
  return epoch.map(Math.trunc);
}

/** msgpackr writes the bytes of another realm as a map. */
function binToWire(payload: Payload): Uint8Array {
  const bytes = payloadBytes(payload);
  return bytes instanceof Uint8Array ? bytes : plainView(bytes);
}

function isTarget(value: unknown): value is string {
  return typeof value === "string" && (value === "" || isPath(value));
}

function isAcks(value: unknown): boolean {
  if (!Array.isArray(value) || value.length % 2 !== 0 || value.length > 2 * ACKS_MAX) return false;
  return value.every((element, place) => (place % 2 === 0 ? isId(element) : isUint(element)));
}

/** Returns undefined unless the unpacked value is nil or a valid map of headers. */
function metaFromWire(value: unknown): Meta | null | undefined {
  if (value === null) return null;
  if (!(value instanceof Map) || value.size > META_ENTRIES_MAX) return undefined;
  for (const name of value.keys()) if (typeof name !== "string") return undefined;
  const meta: unknown = Object.fromEntries(value);
  return isMeta(meta) ? meta : undefined;
}

function originToWire(origin: Origin | null): unknown {
  return origin === null ? null : [origin.caller, idToWire(origin.correlationId), origin.hops];
}

function originFromWire(value: unknown): Origin | null | undefined {
  if (value === null) return null;
  if (!Array.isArray(value)) return undefined;
  const [caller, correlationId, hops] = value as unknown[];
  if (caller !== null && !isTarget(caller)) return undefined;
  return isId(correlationId) && isUint(hops) ? { caller, correlationId, hops } : undefined;
}
