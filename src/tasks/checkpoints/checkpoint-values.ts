/**
 * Converts a checkpoint's value to bytes and back.
 *
 * The payload codec knows no `Error`. So the value has a plain object in the place of each, and separate marks say where.
 */
import { withBuffers } from "../../../machines/state/buffer-marks.js";
import { exceedsBytes } from "../../../machines/state/value-size.js";
import { UnsupportedPayloadError } from "../../base/errors.js";
import { isError, propertyOf, textOf } from "../../base/mishaps.js";
import { isBytes, isPlainPrototype } from "../../base/realms.js";
import { redactSecrets } from "../../base/secrets.js";
import { HandlerError } from "../../tree/node/options/handler-error.js";
import { keptFieldsOf } from "../../statechart/kept-error-fields.js";
import { PayloadEncoder } from "../../tree/protocol/payloads/payload-encoder.js";
import { decodePayload, encodeKept, UNDEFINED_PAYLOAD } from "../../tree/protocol/payloads/payload.js";
import { repairedResult } from "../client/task-values.js";
import type { EncodedValue } from "./storage.js";

const VALUE_BYTES_MAX = 4_194_304;
export const SIZE_ADVICE = "write large data to a file or a database, and return a reference";

/** `true` for an error. Otherwise the marks of each field or element that has one. */
type ErrorMarks = true | { readonly [key: string]: ErrorMarks };

interface Marks {
  /** Only in the checkpoints of releases up to 0.12.0. */
  readonly buffers?: unknown;
  readonly errors?: ErrorMarks | undefined;
}

interface ErrorFields {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
}

const encoder = new PayloadEncoder();

/** @throws HandlerError (`INVALID_CHECKPOINT`) */
export function encodeCheckpoint(name: string, result: unknown): EncodedValue {
  if (result === undefined) return { value: UNDEFINED_PAYLOAD, marks: null };
  try {
    const encoded = exceedsBytes(result, VALUE_BYTES_MAX, isError) ? null : encode(result);
    if (encoded !== null && encoded.value.length <= VALUE_BYTES_MAX) return encoded;
  } catch (error) {
    throw invalidCheckpoint(name, textOf(error));
  }
  throw invalidCheckpoint(name, `it is larger than ${VALUE_BYTES_MAX} bytes; ${SIZE_ADVICE}`);
}

export function decodeCheckpoint({ value, marks }: EncodedValue): unknown {
  const plain = decodePayload(value, "checkpoint");
  if (marks === null) return plain;
  const { buffers, errors } = JSON.parse(new TextDecoder().decode(marks)) as Marks;
  return replaceMarked(withBuffers(plain, buffers), errors, (fields) => errorFrom(fields as ErrorFields));
}

/** The error is final, because a retry would pay for the work again. */
export function invalidCheckpoint(name: string, reason: string): Error {
  const message = `the work of checkpoint ${JSON.stringify(name)} has run, but its value cannot be stored: ${reason}`;
  return new HandlerError("INVALID_CHECKPOINT", { message, retryable: false });
}

function encode(result: unknown): EncodedValue {
  const encoded = encoder.encode(result);
  if (isBytes(encoded)) return { value: encoded, marks: null };
  const copy = repairedResult(result, new UnsupportedPayloadError(`value${encoded.place}`, encoded.rule));
  const errors = errorMarksOf(copy);
  const plain = replaceMarked(copy, errors, fieldsOf);
  return { value: encodeKept(plain, "value"), marks: encodeMarks(errors) };
}

/** Marks are JSON, because they can be nested one level deeper than a payload. */
function encodeMarks(errors: ErrorMarks | undefined): Uint8Array | null {
  return errors === undefined ? null : Buffer.from(JSON.stringify({ errors } satisfies Marks));
}

function errorMarksOf(value: unknown): ErrorMarks | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (!Array.isArray(value) && !isPlainPrototype(Object.getPrototypeOf(value) as object | null))
    return isError(value) ? true : undefined;
  const entries = Object.entries(value).flatMap(([key, part]) => {
    const marks = errorMarksOf(part);
    return marks === undefined ? [] : [[key, marks] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Changes the value in place. */
function replaceMarked(value: unknown, marks: ErrorMarks | undefined, replace: (part: unknown) => unknown): unknown {
  if (marks === true) return replace(value);
  const fields = value as Record<string, unknown>;
  for (const [key, inner] of Object.entries(marks ?? {}))
    if (Object.hasOwn(fields, key)) fields[key] = replaceMarked(fields[key], inner, replace);
  return value;
}

function fieldsOf(error: unknown): ErrorFields {
  const code = propertyOf(error, "code");
  return {
    ...keptFieldsOf(error),
    name: safeText(propertyOf(error, "name")) ?? "Error",
    message: safeText(propertyOf(error, "message")) ?? "",
    code: Number.isFinite(code) ? (code as number) : safeText(code),
  };
}

function safeText(value: unknown): string | undefined {
  return typeof value === "string" ? redactSecrets(value) : undefined;
}

function errorFrom({ name, message, ...fields }: ErrorFields): Error {
  const error = Object.defineProperty(new Error(message), "name", { value: name, writable: true, configurable: true });
  return Object.assign(error, fields);
}
