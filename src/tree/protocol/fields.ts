/**
 * How each type of field travels. What reads it checks it.
 */
import type { Epoch } from "../../../machines/node/epoch.js";
import { isPlainPrototype } from "../../base/realms.js";
import type { FieldType } from "./layouts.js";
import type { CommandRun, ErrorCommand, Meta, Origin } from "./messages.js";
import { packr } from "./msgpack.js";
import { isPath, PATH_LENGTH_MAX } from "./path.js";
import { type Reader, UNREADABLE } from "./reader.js";
import { TEXT_BYTES_MAX, type Writer } from "./writer.js";

const ID_LENGTH_MAX = 64;
const TEXT_LENGTH_MAX = 4096;
/** Of texts that are sent: in three-byte characters, too, they fit whatever the next transport carries. */
const SENT_TEXT_LENGTH_MAX = 1000;
const EPOCH_LENGTH_MAX = 32;
const META_ENTRIES_MAX = 32;

/** What an optional field of type `bin` is when it is missing. */
export const NOTHING = new Uint8Array(0);

export function readId(reader: Reader): string {
  return reader.text(ID_LENGTH_MAX);
}

export function readText(reader: Reader): string {
  return reader.text(TEXT_LENGTH_MAX);
}

/** As everybody can read it: errors' messages can be long, and cut through a character. */
export function sendableText(text: string): string {
  return text.slice(0, SENT_TEXT_LENGTH_MAX).toWellFormed();
}

export function writeText(writer: Writer, text: string): void {
  writer.text(sendableText(text));
}

export function readTarget(reader: Reader): string {
  const target = reader.text(PATH_LENGTH_MAX);
  if (target !== "" && !isPath(target)) throw UNREADABLE;
  return target;
}

export function writeEpoch(writer: Writer, epoch: Epoch): void {
  writer.list(epoch.length);
  for (const number of epoch) writer.int(number);
}

export function readEpoch(reader: Reader): Epoch {
  const length = reader.list();
  if (length > EPOCH_LENGTH_MAX) throw UNREADABLE;
  const epoch: number[] = [];
  for (let i = 0; i < length; i++) epoch.push(reader.uint());
  // Epochs are kept for long: without the room that growing left.
  return Object.freeze(epoch.slice());
}

/** Sessions of one message; what more are to be acknowledged come in another one. */
export const ACKS_MAX = 65_536;

export function writeAcks(writer: Writer, acks: readonly (string | number)[]): void {
  writer.list(acks.length);
  for (const each of acks) {
    if (typeof each === "string") writer.text(each);
    else writer.int(each);
  }
}

export function readAcks(reader: Reader): readonly (string | number)[] {
  const length = reader.list();
  if (length % 2 !== 0 || length > 2 * ACKS_MAX) throw UNREADABLE;
  const acks: (string | number)[] = [];
  while (acks.length < length) acks.push(readId(reader), reader.uint());
  return acks;
}

export function writeMeta(writer: Writer, meta: Meta | null): void {
  if (meta === null) writer.nil();
  else writer.raw(packr.pack(meta));
}

export function readMeta(reader: Reader): Meta | null {
  if (reader.nil()) return null;
  const meta = unpack(reader.raw());
  if (!isMeta(meta)) throw UNREADABLE;
  return meta;
}

type Provenance = Pick<CommandRun, "origin" | "urgent">;

export function countProvenance({ origin, urgent }: Provenance): number {
  if (urgent) return 2;
  return origin === null ? 0 : 1;
}

export function writeProvenance(writer: Writer, { origin, urgent }: Provenance, optionals: number): void {
  if (optionals > 0) writeOrigin(writer, origin);
  if (optionals > 1) writer.bool(urgent);
}

export function writeOrigin(writer: Writer, origin: Origin | null): void {
  if (origin === null) return writer.nil();
  writer.list(3);
  if (origin.caller === null) writer.nil();
  else writer.text(origin.caller);
  writer.text(origin.correlationId);
  writer.int(origin.hops);
}

export function readOrigin(reader: Reader): Origin | null {
  if (reader.nil()) return null;
  const length = reader.list();
  if (length < 3) throw UNREADABLE;
  const caller = reader.nil() ? null : readTarget(reader);
  const origin = { caller, correlationId: readId(reader), hops: reader.uint() };
  for (let i = 3; i < length; i++) reader.skip();
  return origin;
}

function unpack(bytes: Uint8Array): unknown {
  try {
    return packr.unpack(bytes);
  } catch {
    throw UNREADABLE;
  }
}

/** What a call came to that did not succeed. */
export function writeFailure(
  writer: Writer,
  { status, code, message, handlerCode }: Pick<ErrorCommand, "status" | "code" | "message" | "handlerCode">,
): void {
  writer.int(status);
  writer.text(code);
  writeText(writer, message);
  writeText(writer, handlerCode);
}

type FailureDetails = Pick<ErrorCommand, "retryable" | "details" | "direct">;

export function countFailureDetails({ retryable, details, direct }: FailureDetails): number {
  if (direct === true) return 3;
  if (details.length > 0) return 2;
  return retryable ? 1 : 0;
}

export function writeFailureDetails(writer: Writer, { retryable, details }: FailureDetails, optionals: number): void {
  if (optionals > 0) writer.bool(retryable);
  if (optionals > 1) writer.bin(details);
  if (optionals > 2) writer.bool(true);
}

/** What a field takes at most, bytes. */
export function estimateField(type: FieldType, value: unknown): number {
  if (type === "bin") return ((value as Uint8Array | undefined)?.length ?? 0) + 5;
  if (type === "acks") return estimateAcks(value as readonly (string | number)[]);
  if (type === "epoch") return (value as readonly number[]).length * 9 + 3;
  if (type === "meta") return estimateMeta(value as Meta | null);
  if (type === "origin") return estimateOrigin(value as Origin | null);
  if (type === "text") return estimateOne(sendableText(value as string));
  return estimateOne(value);
}

function estimateOne(value: unknown): number {
  return typeof value === "string" ? value.length * TEXT_BYTES_MAX + 5 : 9;
}

function estimateAcks(acks: readonly (string | number)[]): number {
  let bytes = 5;
  for (const each of acks) bytes += estimateOne(each);
  return bytes;
}

export function estimateOrigin(origin: Origin | null): number {
  if (origin === null) return 1;
  return 1 + estimateOne(origin.caller ?? "") + estimateOne(origin.correlationId) + estimateOne(origin.hops);
}

export function estimateMeta(meta: Meta | null): number {
  if (meta === null) return 1;
  let bytes = 5;
  for (const key of Object.keys(meta)) bytes += (key.length + (meta[key] as string).length) * TEXT_BYTES_MAX + 10;
  return bytes;
}

export function isUint(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function isId(value: unknown): value is string {
  return typeof value === "string" && value.length <= ID_LENGTH_MAX;
}

export function isText(value: unknown): value is string {
  return typeof value === "string" && value.length <= TEXT_LENGTH_MAX;
}

export function isEpoch(value: unknown): value is Epoch {
  return Array.isArray(value) && value.length <= EPOCH_LENGTH_MAX && value.every(isUint);
}

/** Whether a value can be `meta`: a plain map of at most 32 well-formed texts. */
export function isMeta(value: unknown): value is Readonly<Record<string, string>> {
  if (typeof value !== "object" || value === null || Object.hasOwn(value, "__proto__")) return false;
  if (!isPlainPrototype(Object.getPrototypeOf(value))) return false;
  const entries = Object.entries(value);
  return (
    entries.length <= META_ENTRIES_MAX && entries.every(([name, text]) => isWellFormed(name) && isWellFormed(text))
  );
}

function isWellFormed(value: unknown): boolean {
  return typeof value === "string" && value.isWellFormed();
}
