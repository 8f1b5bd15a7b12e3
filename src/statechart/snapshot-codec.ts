/**
 * Converts stored snapshots to bytes and back, with the payload codec. Two kinds of value that the codec rejects are
 * common in a context, and are stored as markers: references to actors of the same tree, and errors.
 */
import type { StoredError } from "../../machines/state/stored-error.js";
import { propertyOf } from "../mishaps.js";
import { decodePayload } from "../protocol/payload.js";
import { PayloadEncoder, type Surround } from "../protocol/payload-encoder.js";
import { toStoredError } from "../protocol/stored-error.js";
import { survey } from "../protocol/well-formed.js";
import { isBytes, isPlainPrototype } from "../realms.js";
import { isError } from "./plain-context.js";
import { StepFailure } from "./step-failure.js";
import type { StoredSnapshot } from "./stored-snapshot.js";

/** The ids of the children that lead from the top machine to an actor. */
export type ActorPath = readonly string[];

export interface DecodedSnapshot {
  readonly root: StoredSnapshot<unknown>;
  /** The next number for a timer or an invocation. */
  readonly serial: number;
  /** Whether `root` contains markers. */
  readonly isMarked: boolean;
}

/** A reference to an actor of the same tree. */
export interface StoredReference {
  readonly path: ActorPath;
  /** The actor had been stopped. Another one may have its path by now. */
  readonly isStopped: boolean;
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

type Fields = Record<string, unknown>;
/** Returns undefined for a value that is no actor of this tree. */
export type Locate = (value: object) => StoredReference | undefined;

const MARKER = "fractal$";
/** Deeper values are left to the encoder, which rejects them. */
const DEPTH_MAX = 128;
/** An awake actor keeps the whole buffer alive that its bytes were written to, so these buffers are small. */
export const KEPT_SLAB_BYTES = 4_096;
const encoder = new PayloadEncoder(KEPT_SLAB_BYTES);

/** @throws StepFailure that names the first part that cannot be stored */
export function encodeSnapshot(root: StoredSnapshot<unknown>, serial: number, locate: Locate): Uint8Array {
  const plain = encoder.encode([root, serial, false]);
  if (isBytes(plain)) return plain;
  const marked = encoder.encode([mark(root, locate, new Map(), 0), serial, true]);
  if (isBytes(marked)) return marked;
  const place = marked.place.replace(/^\[0\]\.?/, "") || "the snapshot";
  throw new StepFailure(
    "notStorable",
    `${place} ${marked.rule.replace("; send ", "; use ").replace("travel", "be stored")}`,
  );
}

/**
 * Returns the bytes of a snapshot before and after its context, which must be its third field. Null if the rest of the
 * snapshot needs markers.
 */
export function surroundOfContext(root: StoredSnapshot<unknown>, serial: number): Surround | null {
  const bytes = encoder.encode([{ ...root, context: null }, serial, false]);
  if (!isBytes(bytes)) return null;
  // The headers of the list and the map take a byte each. Two fields and the name of the third follow.
  let at = 2;
  for (let skipped = 0; skipped < 5; skipped++) at = survey(bytes, at, { allowTimestamps: true }).end;
  return { before: bytes.slice(0, at), after: bytes.slice(at + 1), depth: 2 };
}

/** As `encodeSnapshot`. Returns null if the context needs markers, or cannot be stored. */
export function encodeContext(context: unknown, surround: Surround): Uint8Array | null {
  const bytes = encoder.encode(context, surround);
  return isBytes(bytes) ? bytes : null;
}

/** Returns a new copy each time. @throws if the bytes are damaged */
export function decodeSnapshot(bytes: Uint8Array): DecodedSnapshot {
  const [root, serial, isMarked] = decodePayload(bytes, "the snapshot") as [StoredSnapshot, number, boolean];
  if (typeof root?.status !== "string" || typeof serial !== "number") throw new Error("the snapshot is damaged");
  return { root, serial, isMarked };
}

function mark(value: unknown, locate: Locate, seen: Map<object, unknown>, depth: number): unknown {
  if (typeof value !== "object" || value === null || depth > DEPTH_MAX) return value;
  if (seen.has(value)) return seen.get(value);
  seen.set(value, value);
  const marked = markObject(value, locate, (part) => mark(part, locate, seen, depth + 1));
  seen.set(value, marked);
  return marked;
}

function markObject(value: object, locate: Locate, markPart: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(markPart);
  if (isPlainPrototype(Object.getPrototypeOf(value))) {
    const fields = Object.fromEntries(Object.entries(value).map(([name, part]) => [name, markPart(part)]));
    return MARKER in fields ? { [MARKER]: "data", value: fields } : fields;
  }
  if (isError(value)) {
    return { [MARKER]: "error", value: withNumericCodes(toStoredError(value), value) };
  }
  const reference = locate(value);
  return reference === undefined ? value : { [MARKER]: "actor", value: reference };
}

/** `toStoredError` makes each code a string. A machine may compare one with a number, as those of gRPC and MongoDB are. */
function withNumericCodes(stored: StoredError, error: unknown): ContextError {
  const code = propertyOf(error, "code");
  return {
    ...stored,
    ...(Number.isFinite(code) && { code: code as number }),
    ...(stored.cause !== undefined && { cause: withNumericCodes(stored.cause, propertyOf(error, "cause")) }),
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

/** Returns an `Error` with the stored name, message, code, stack and cause. Its class is not restored. */
export function toLiveError({ message, cause, ...fields }: ContextError): Error {
  return Object.assign(new Error(message, cause && { cause: toLiveError(cause) }), fields);
}
