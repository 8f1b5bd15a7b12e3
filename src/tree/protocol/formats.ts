/** Writes and reads the fields of a message by its layout. Calls and their answers have faster code in `call-formats.ts`. */
import {
  NOTHING,
  readAcks,
  readEpoch,
  readId,
  readMeta,
  readOrigin,
  readTarget,
  readText,
  writeAcks,
  writeEpoch,
  writeMeta,
  writeOrigin,
  writeText,
} from "./fields.js";
import { type FieldType, LAYOUTS } from "./layouts.js";
import type { Message } from "./messages.js";
import type { Reader } from "./reader.js";
import type { Writer } from "./writer.js";

export interface MessageFormat<M> {
  /** How many of the optional fields are written: up to the last one that says something. */
  optionals(message: M): number;
  /** `optionals` is what the function of that name returned. */
  write(writer: Writer, message: M, optionals: number): void;
  /** `optionals` is how many elements there are after the required ones. */
  read(reader: Reader, seq: number, optionals: number): M;
}

interface FieldFormat {
  write(writer: Writer, value: unknown): void;
  read(reader: Reader): unknown;
  /** What an optional field is when it is missing. */
  readonly missing: unknown;
}

const FIELD_FORMATS: Readonly<Record<FieldType, FieldFormat>> = {
  uint: { write: (writer, value: number) => writer.int(value), read: (reader) => reader.uint(), missing: 0 },
  bool: { write: (writer, value: boolean) => writer.bool(value), read: (reader) => reader.bool(), missing: false },
  id: { write: (writer, value: string) => writer.text(value), read: readId, missing: "" },
  text: { write: writeText, read: readText, missing: "" },
  target: { write: (writer, value: string) => writer.text(value), read: readTarget, missing: "" },
  epoch: { write: writeEpoch, read: readEpoch, missing: [] },
  acks: { write: writeAcks, read: readAcks, missing: [] },
  bin: { write: (writer, value: Uint8Array) => writer.bin(value), read: (reader) => reader.bin(), missing: NOTHING },
  meta: { write: writeMeta, read: readMeta, missing: null },
  origin: { write: writeOrigin, read: readOrigin, missing: null },
};

/** Returns the format that follows from the layout of a kind. */
export function formatOf(kind: Message["kind"]): MessageFormat<Readonly<Record<string, unknown>>> {
  const fields = LAYOUTS[kind].fields.map(([name, type, optional]) => ({ name, optional, ...FIELD_FORMATS[type] }));
  const optionalFields = fields.filter(({ optional }) => optional);
  const required = fields.length - optionalFields.length;
  return {
    optionals: (message) => optionalFields.findLastIndex(({ name }) => saysSomething(message[name])) + 1,
    write(writer, message, optionals) {
      for (const field of fields.slice(0, required + optionals)) {
        field.write(writer, field.optional ? (message[field.name] ?? field.missing) : message[field.name]);
      }
    },
    read(reader, seq, optionals) {
      const message: Record<string, unknown> = { kind, seq };
      for (const [place, field] of fields.entries()) {
        message[field.name] = place < required + optionals ? field.read(reader) : field.missing;
      }
      return message;
    },
  };
}

function saysSomething(value: unknown): boolean {
  if (typeof value === "number") return value > 0;
  return typeof value === "object" && value !== null && "length" in value ? value.length !== 0 : Boolean(value);
}
