/**
 * Redacts and encodes the event of a history entry, and decodes it again.
 *
 * An event is stored as JSON, which SQL can query. One with dates, bigints or bytes is also stored as a payload.
 */
import { types } from "node:util";
import type { AnyEventObject } from "xstate";
import type { StoredError } from "../../../../machines/state/stored-error.js";
import { propertyOf, shortened } from "../../../base/mishaps.js";
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import { toStoredError } from "../../../statechart/stored-error.js";
import { isBytes, isPlainPrototype } from "../../../base/realms.js";
import type { ActorHistoryEntry } from "../../kind/history.js";
import type { StoredEntry } from "../../state/history.js";
import { ownCopy } from "../../../base/own-copy.js";

export type Omission = NonNullable<ActorHistoryEntry["omitted"]>;

export interface EncodedEvent extends Pick<StoredEntry, "event" | "exactEvent" | "bytes"> {
  readonly omitted: Omission | null;
}

type Redact = (event: AnyEventObject) => unknown;

/** A deeper value is left to the payload encoder, which rejects cycles. */
const JSON_DEPTH_MAX = 32;
const TYPE_LENGTH_MAX = 200;

/** Never throws: an event that cannot be stored leaves only its type. */
export function encodeEvent(given: AnyEventObject, redact: Redact | undefined, bytesMax: number): EncodedEvent {
  try {
    const event = redact === undefined ? asData(given) : redacted(asData(given), redact);
    if (typeof event === "string") return typeOnly(given, event);
    const exactEvent = isJson(event, 0) ? null : new Uint8Array(encodePayload(event, "event"));
    const json = exactEvent === null ? JSON.stringify(event) : JSON.stringify(event, readable);
    const bytes = Buffer.byteLength(json) + (exactEvent?.length ?? 0);
    return bytes > bytesMax ? typeOnly(given, "tooLarge") : { event: json, exactEvent, omitted: null, bytes };
  } catch {
    return typeOnly(given, "notStorable");
  }
}

export function decodeEvent({ event, exactEvent }: Pick<StoredEntry, "event" | "exactEvent">): AnyEventObject {
  // The copy keeps the caller's bytes apart from those of a storage in memory.
  const decoded: unknown = exactEvent === null ? JSON.parse(event) : decodePayload(new Uint8Array(exactEvent), "event");
  return decoded as AnyEventObject;
}

function typeOnly({ type }: AnyEventObject, omitted: Omission): EncodedEvent {
  const event = JSON.stringify({ type: shortened(type, TYPE_LENGTH_MAX) });
  return { event, exactEvent: null, omitted, bytes: Buffer.byteLength(event) };
}

/** XState's own events carry an invocation's error, or its snapshot with live parts. */
function asData(event: AnyEventObject): AnyEventObject {
  const { type, error, snapshot } = event;
  if (type.startsWith("xstate.error.") && (error instanceof Error || types.isNativeError(error)))
    return { ...event, error: withoutStacks(toStoredError(error)) };
  if (!type.startsWith("xstate.snapshot.")) return event;
  return { type, snapshot: { status: propertyOf(snapshot, "status"), context: propertyOf(snapshot, "context") } };
}

/** A stack names the host's folders, and a history is kept for long and shown to users. */
function withoutStacks(error: StoredError): unknown {
  // Causes and parts have stacks too, and so do the details if a cause is itself a stored error.
  return JSON.parse(JSON.stringify(error, (key, value: unknown) => (isStack(key, value) ? undefined : value)));
}

function isStack(key: string, value: unknown): boolean {
  return key === "stack" && typeof value === "string";
}

function redacted(event: AnyEventObject, redact: Redact): AnyEventObject | Omission {
  try {
    const result = redact(copyOf(event));
    if (result === null) return "redacted";
    if (typeof propertyOf(result, "type") === "string") return result as AnyEventObject;
    // An async function is a mistake, but its rejection must not end the process.
    Promise.resolve(result).catch(() => {});
    return "redactFailed";
  } catch {
    return "redactFailed";
  }
}

/** `redact` may change its argument, whose parts the machine's context and its actions still use. */
function copyOf(event: AnyEventObject): AnyEventObject {
  if (isJson(event, 0)) return JSON.parse(JSON.stringify(event)) as AnyEventObject;
  try {
    return structuredClone(event);
  } catch {
    // It has functions, which `redact` may remove.
    return ownCopy({ ...event });
  }
}

/** Whether `JSON.parse` returns an equal value, apart from properties that are undefined. */
function isJson(value: unknown, depth: number): boolean {
  if (value === null || typeof value === "string" || typeof value === "boolean") return true;
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  if (depth > JSON_DEPTH_MAX) return false;
  if (Array.isArray(value)) return value.findIndex((item) => !isJson(item, depth + 1)) === -1;
  return isPlainObject(value) && Object.values(value).every((field) => field === undefined || isJson(field, depth + 1));
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  return isPlainPrototype(Object.getPrototypeOf(value) as object | null);
}

/** For `JSON.stringify`: bigints become decimal strings, and bytes base64. */
function readable(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  const original = this[key];
  if (isBytes(original)) return Buffer.from(original).toString("base64");
  return typeof value === "bigint" ? String(value) : value;
}
