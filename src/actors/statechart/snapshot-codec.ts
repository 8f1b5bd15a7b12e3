/**
 * Converts stored snapshots to bytes and back, with the payload codec. Two kinds of value that the codec rejects are
 * common in a context, and are stored as markers: references to actors of the same tree, and errors. Fields
 * that are `undefined` are listed in a fourth element, and objects that occur twice in a sixth. Releases up to 0.12.0
 * marked `Buffer`s in the fifth. Each of these elements may be missing.
 */
import type { StateValue } from "xstate";
import { withBuffers } from "../../../machines/state/buffer-marks.js";
import type { StoredError } from "../../../machines/state/stored-error.js";
import { propertyOf } from "../../base/mishaps.js";
import { keptFieldsOf } from "../../statechart/kept-error-fields.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import { PayloadEncoder, type Surround } from "../../tree/protocol/payloads/payload-encoder.js";
import { toStoredError } from "../../statechart/stored-error.js";
import { survey } from "../../tree/protocol/well-formed.js";
import { isBytes, isPlainPrototype } from "../../base/realms.js";
import { mapItems } from "../../base/sparse-arrays.js";
import { copyWith, isError } from "../../statechart/plain-context.js";
import { findSharedObjects, restoreSharedObjects, type SharedObjects } from "./shared-objects.js";
import { StepFailure } from "./step-failure.js";
import type { StoredSnapshot } from "./stored-snapshot.js";
import { findUndefinedFields, restoreUndefinedFields, type UndefinedFields } from "./undefined-fields.js";

/** The ids of the children that lead from the top machine to an actor. */
export type ActorPath = readonly string[];

export interface DecodedSnapshot {
  readonly root: StoredSnapshot<unknown>;
  /** The next number for a timer or an invocation. */
  readonly serial: number;
  /** Whether `root` contains markers. */
  readonly isMarked: boolean;
  /** For a migration: the objects that are still to be joined. */
  readonly shared?: SharedObjects;
}

/** A reference to an actor of the same tree. */
export interface StoredReference {
  readonly path: ActorPath;
  /** The actor had been stopped. Another one may have its path by now. */
  readonly isStopped: boolean;
  /** Tells stopped actors with the same path apart. */
  readonly endOrder?: number;
  readonly snapshot?: EndedSnapshot;
}

/** What is kept of an actor that has left the tree. */
export interface EndedSnapshot {
  readonly status: StoredSnapshot["status"];
  readonly value?: StateValue;
  readonly context?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  readonly tags?: readonly string[];
}

/** An error in a context, as it is stored. */
export interface ContextError extends Omit<StoredError, "code" | "cause"> {
  readonly code?: string | number;
  readonly cause?: ContextError;
}

export interface Reviver {
  reference(reference: StoredReference): unknown;
  error(error: ContextError): unknown;
}

type Layout = [
  root: StoredSnapshot,
  serial: number,
  isMarked: boolean,
  undefinedFields?: UndefinedFields,
  buffers?: unknown,
  shared?: SharedObjects,
];
type Fields = Record<string, unknown>;
/** Returns undefined for a value that is no actor of this tree. */
export type Locate = (value: object) => StoredReference | undefined;

/** The MessagePack header of a list with three elements. */
const LIST_OF_THREE = 0x93;
const NO_BYTES = new Uint8Array(0);
const MARKER = "fractal$";
/** An awake actor keeps the whole buffer alive that its bytes were written to, so these buffers are small. */
export const KEPT_SLAB_BYTES = 4_096;
const encoder = new PayloadEncoder(KEPT_SLAB_BYTES);
const liveErrors = new WeakMap<ContextError, Error>();

/** @throws StepFailure that names the first part that cannot be stored */
export function encodeSnapshot(
  root: StoredSnapshot<unknown>,
  serial: number,
  locate: Locate,
  bytesMax: number,
): Uint8Array {
  const plain = encoder.encode([root, serial, false]);
  if (isBytes(plain)) return withAnnotations(plain, root, bytesMax);
  const markedRoot = mark(root, locate);
  const marked = encoder.encode([markedRoot, serial, true]);
  if (isBytes(marked)) return withAnnotations(marked, markedRoot as object, bytesMax);
  const place = marked.place.replace(/^\[0\]\.?/, "") || "the snapshot";
  throw new StepFailure(
    "notStorable",
    `${place} ${marked.rule.replace("; send ", "; use ").replace("travel", "be stored")}`,
  );
}

/**
 * Appends what the codec has lost. Call this right after encoding; `root` has the fields of the snapshot that were encoded.
 * Shared objects are left out if they do not fit into `bytesMax`. The `undefined` fields never are, because a missing field
 * would be filled as a new one.
 */
function withAnnotations(bytes: Uint8Array, root: object, bytesMax: number): Uint8Array {
  const { hasOmitted } = encoder;
  const shared = findSharedObjects(root);
  if (!hasOmitted && shared.length === 0) return bytes;
  const fields = hasOmitted ? findUndefinedFields(root).filter(([{ length }]) => length > 0) : [];
  const withShared = shared.length === 0 ? null : append(bytes, [fields, null, shared], bytesMax);
  if (withShared !== null) return withShared;
  if (fields.length === 0) return bytes;
  return append(bytes, [fields], Infinity) ?? bytes;
}

/** Returns a `Layout` of three elements with further ones, or null if they do not fit. */
function append(bytes: Uint8Array, elements: readonly unknown[], bytesMax: number): Uint8Array | null {
  let extended = bytes;
  for (const element of elements) {
    const next = encoder.encode(element, { before: extended, after: NO_BYTES, depth: 1 });
    if (!isBytes(next) || next.length > bytesMax) return null;
    extended = next;
  }
  extended[0] = LIST_OF_THREE + elements.length;
  return extended;
}

/** Returns the size of a value in a snapshot, or `Infinity` if it cannot be stored. */
export function storedBytesOf(value: unknown, locate: Locate): number {
  try {
    const plain = encoder.encode([value]);
    const bytes = isBytes(plain) ? plain : encoder.encode([mark(value, locate)]);
    return isBytes(bytes) ? bytes.length : Infinity;
  } catch {
    // A getter of the value has thrown.
    return Infinity;
  }
}

/**
 * Returns the bytes of a snapshot before and after its context, which must be its third field. Null if the rest of the
 * snapshot needs markers, or has shared objects or fields that are `undefined`.
 */
export function surroundOfContext(root: StoredSnapshot<unknown>, serial: number): Surround | null {
  const rest = { ...root, context: null };
  const bytes = encoder.encode([rest, serial, false]);
  if (!isBytes(bytes) || encoder.hasOmitted || findSharedObjects(rest).length > 0) return null;
  // The headers of the list and the map take a byte each. Two fields and the name of the third follow.
  let at = 2;
  for (let skipped = 0; skipped < 5; skipped++) at = survey(bytes, at, { allowTimestamps: true }).end;
  return { before: bytes.slice(0, at), after: bytes.slice(at + 1), depth: 2 };
}

/** As `encodeSnapshot`. Returns null if the context needs markers, or cannot be stored. */
export function encodeContext(context: unknown, surround: Surround, bytesMax: number): Uint8Array | null {
  const bytes = encoder.encode(context, surround);
  return isBytes(bytes) ? withAnnotations(bytes, { context }, bytesMax) : null;
}

/**
 * Returns a new copy each time. A caller gets what a call would deliver: no shared objects, and no fields that are `undefined`.
 * A migration gets no shared objects either, because one that changes both references in place would convert twice.
 *
 * @throws if the bytes are damaged
 */
export function decodeSnapshot(
  bytes: Uint8Array,
  reader: "machine" | "caller" | "migration" = "machine",
): DecodedSnapshot {
  const [root, serial, isMarked, undefinedFields, buffers, shared] = decodePayload(bytes, "the snapshot") as Layout;
  if (typeof root?.status !== "string" || typeof serial !== "number") throw new Error("the snapshot is damaged");
  if (undefinedFields === undefined) return { root, serial, isMarked };
  if (reader !== "caller") restoreUndefinedFields(root, undefinedFields);
  if (reader === "machine") restoreSharedObjects(root, shared ?? []);
  return { root: withBuffers(root, buffers), serial, isMarked, ...(reader === "migration" && shared && { shared }) };
}

function mark(root: unknown, locate: Locate): unknown {
  return copyWith(root, (value, markPart) => markObject(value, locate, markPart));
}

function markObject(value: object, locate: Locate, markPart: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return mapItems(value, markPart);
  if (isPlainPrototype(Object.getPrototypeOf(value))) {
    const fields = Object.fromEntries(Object.entries(value).map(([name, part]) => [name, markPart(part)]));
    return MARKER in fields ? { [MARKER]: "data", value: fields } : fields;
  }
  if (isError(value)) {
    return { [MARKER]: "error", value: withKeptFields(toStoredError(value), value) };
  }
  const reference = locate(value);
  return reference === undefined ? value : { [MARKER]: "actor", value: markReference(reference, locate) };
}

/** The references inside a stopped actor's snapshot keep only their status, so that such actors form no chain. */
function markReference(reference: StoredReference, locate: Locate): object {
  if (reference.snapshot === undefined) return reference;
  const shallow: Locate = (value) => {
    const inner = locate(value);
    if (inner?.snapshot === undefined) return inner;
    return { path: inner.path, isStopped: true, snapshot: { status: inner.snapshot.status } };
  };
  const isBare = Object.keys(reference.snapshot).length === 1;
  return isBare ? reference : { ...reference, snapshot: mark(reference.snapshot, shallow) };
}

/** Adds fields such as `status`. `toStoredError` makes each code a string, but a machine may compare one with a number, as those of gRPC and MongoDB are. */
function withKeptFields(stored: StoredError, error: unknown): ContextError {
  const code = propertyOf(error, "code");
  return {
    ...stored,
    ...keptFieldsOf(error),
    ...(Number.isFinite(code) && { code: code as number }),
    ...(stored.cause !== undefined && { cause: withKeptFields(stored.cause, propertyOf(error, "cause")) }),
  };
}

/** Replaces the markers in a decoded value. Arrays and objects are changed in place; other objects are left alone. */
export function unmark(value: unknown, reviver: Reviver, seen = new Set<object>()): unknown {
  if (typeof value !== "object" || value === null || seen.has(value)) return value;
  if (!Array.isArray(value) && !isPlainPrototype(Object.getPrototypeOf(value))) return value;
  const { [MARKER]: type, value: inner } = value as Fields;
  if (type === "error") return reviver.error(inner as ContextError);
  if (type === "actor") return reviver.reference(inner as StoredReference);
  const fields = (type === "data" ? inner : value) as Fields;
  seen.add(fields);
  for (const name of Object.keys(fields)) {
    const revived = unmark(fields[name], reviver, seen);
    if (revived !== fields[name]) fields[name] = revived;
  }
  return fields;
}

/** For callers: an actor becomes its id, and an error becomes plain data without its stack. */
export const AS_PLAIN_DATA: Reviver = {
  reference: ({ path }) => ({ id: path.at(-1) ?? "" }),
  error: ({ name, message, code }) => ({ name, message, ...(code !== undefined && { code }) }),
};

/** Returns an `Error` with the stored fields and cause, and the same one for the same object. Its class is not restored. */
export function toLiveError(stored: ContextError): Error {
  const { message, cause, ...fields } = stored;
  const live =
    liveErrors.get(stored) ?? Object.assign(new Error(message, cause && { cause: toLiveError(cause) }), fields);
  liveErrors.set(stored, live);
  return live;
}
