/** Records to bytes and back: one MessagePack array each, whose first element is the version of this layout. */
import type { LogRecord } from "../../machines/log/record.js";
import { Reader, UNREADABLE } from "../tree/protocol/reader.js";
import { Writer } from "../tree/protocol/writer.js";

/** What a `write` carries besides its place in the log. */
export interface Content {
  /** What was decided, in order: each the encoded changes of one decision. */
  readonly decisions: readonly Uint8Array[];
  readonly snapshot: SnapshotPart | null;
}

/** A holder writes a snapshot in parts, among its other records. */
export interface SnapshotPart {
  readonly step: "first" | "next" | "last";
  /** Encoded changes that set what was there when it began. */
  readonly values: Uint8Array;
}

export interface Decoded {
  readonly record: LogRecord;
  readonly content: Content | null;
  /** Its writer had an older wire version, and cannot read this release's records. */
  readonly isOlder: boolean;
}

/** Written by a newer version of this package. */
export interface Newer {
  readonly format: number;
}

/**
 * Records of all formats are read alike. Since 2 a run may have several changes. 3 marks wire version 5, so that older
 * processes stop when they read it.
 */
const FORMAT = 3;
/** A question changes nothing, and must not stop an older holder: its answer shows that it still runs. */
const ASK_FORMAT = 2;
const KINDS = ["ask", "lead", "resign", "write"] as const;
const STEPS = ["first", "next", "last"] as const;

/** A version, a kind, places, a name, and the headers of all. */
export const RECORD_OVERHEAD_BYTES = 256;
/** The header of one decision. */
export const DECISION_OVERHEAD_BYTES = 5;

const WRITER_LENGTH_MAX = 256;

const writer = new Writer();
const reader = new Reader();

export function encodeRecord(record: LogRecord, content: Content | null = null): Uint8Array {
  writer.list(FIELDS[record.kind] + (content?.decisions.length ?? 0));
  writer.int(record.kind === "ask" ? ASK_FORMAT : FORMAT);
  writer.int(KINDS.indexOf(record.kind));
  writer.text(record.by);
  if (record.kind === "ask") return writer.take();
  writer.int(record.term);
  writer.int(record.after);
  if (record.kind === "resign") writer.text(record.heir);
  else writeFacts(record);
  if (record.kind === "write") writeContent(content);
  return writer.take();
}

/** Elements of each kind, without decisions. */
const FIELDS = { ask: 3, lead: 8, resign: 6, write: 9 } as const;

function writeFacts(record: Extract<LogRecord, { readonly kind: "lead" | "write" }>): void {
  if (record.kind === "lead") writer.int(record.over);
  writer.int(record.token);
  writer.int(record.wallMs);
}

function writeContent(content: Content | null): void {
  const snapshot = content?.snapshot ?? null;
  writer.int(snapshot === null ? STEPS.length : STEPS.indexOf(snapshot.step));
  if (snapshot === null) writer.nil();
  else writer.bin(snapshot.values);
  for (const decision of content?.decisions ?? []) writer.bin(decision);
}

/** Null for what is no record. */
export function decodeRecord(bytes: Uint8Array): Decoded | Newer | null {
  return tryRead(reader, bytes, readRecord);
}

/** Calls `read` with `source` open on the bytes. Null for what cannot be read. */
export function tryRead<Value>(source: Reader, bytes: Uint8Array, read: () => Value): Value | null {
  source.open(bytes);
  try {
    return read();
  } catch (error) {
    if (error !== UNREADABLE) throw error;
    return null;
  } finally {
    source.close();
  }
}

function readRecord(): Decoded | Newer {
  const length = reader.list();
  const format = reader.uint();
  if (format > FORMAT) return { format };
  const { record, content } = readFields(length);
  return { record, content, isOlder: format < FORMAT && record.kind !== "ask" };
}

function readFields(length: number): Pick<Decoded, "record" | "content"> {
  const kind = KINDS[reader.uint()];
  if (kind === undefined || length < FIELDS[kind]) throw UNREADABLE;
  const by = reader.text(WRITER_LENGTH_MAX);
  if (kind === "ask") return { record: { kind, by }, content: null };
  const term = reader.uint();
  const after = reader.uint();
  if (kind === "resign")
    return { record: { kind, by, term, after, heir: reader.text(WRITER_LENGTH_MAX) }, content: null };
  if (kind === "lead") return { record: { kind, by, term, after, over: reader.uint(), ...readFacts() }, content: null };
  const { token, wallMs } = readFacts();
  return { record: { kind, by, term, after, token, wallMs }, content: readContent(length - FIELDS.write) };
}

function readFacts(): { readonly token: number; readonly wallMs: number } {
  return { token: reader.uint(), wallMs: reader.uint() };
}

function readContent(count: number): Content {
  const step = STEPS[reader.uint()];
  const snapshot = reader.nil() || step === undefined ? null : { step, values: reader.bin() };
  const decisions: Uint8Array[] = [];
  while (decisions.length < count) decisions.push(reader.bin());
  return { snapshot, decisions };
}
