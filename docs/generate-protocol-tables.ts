/**
 * Writes the table of all kinds into `docs/internals/protocol.md`, and the annotated bytes below each sample frame in
 * `test/tree/protocol/fixtures/frames.txt`. `test/tree/protocol/examples.test.ts` checks both files.
 *
 * `npx tsx docs/generate-protocol-tables.ts` writes; with `--check` it only compares and exits 1 when a file is stale.
 */
import { readFileSync } from "node:fs";
import { Packr } from "msgpackr";
import { encodeFrame } from "../src/tree/protocol/codec.js";
import { type Field, type FieldType, LAYOUTS, UNSEQUENCED } from "../src/tree/protocol/layouts.js";
import { type Frame, type Message, Type } from "../src/tree/protocol/messages.js";
import { decodePayload } from "../src/tree/protocol/payloads/payload.js";
import { toFrame } from "../test/tree/protocol/examples-document.js";
import { writeOrCheck } from "./generated-page.js";

const PAGE = "docs/internals/protocol.md";
const FRAMES = "test/tree/protocol/fixtures/frames.txt";
const COMMAND = "npx tsx docs/generate-protocol-tables.ts";

const KINDS = Object.keys(LAYOUTS) as Message["kind"][];

type KnownFrame = Frame & { readonly messages: readonly Message[] };

// The table of kinds

function kindTable(): string {
  const rows = KINDS.map((kind) => {
    const { type, number, direction, fields } = LAYOUTS[kind];
    const names = fields.map(([name, fieldType, optional]) => `${name}:${fieldType}${optional ? "?" : ""}`).join(", ");
    const sequenced = UNSEQUENCED.has(kind) ? "no" : "yes";
    return [`\`${kind}\``, `${type} ${typeName(type)}`, String(number), direction, sequenced, names];
  });
  return table(["Message", "Type", "Kind", "Direction", "Sequenced", "Fields"], rows);
}

function typeName(type: number): string {
  return Object.entries(Type).find(([, value]) => value === type)?.[0] ?? "";
}

/** A Markdown table padded the way the formatter pads it. */
function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = header.map((_, column) => Math.max(3, ...[header, ...rows].map((row) => cell(row, column).length)));
  const line = (row: readonly string[]) =>
    `| ${widths.map((width, column) => cell(row, column).padEnd(width)).join(" | ")} |`;
  return [line(header), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n");
}

function cell(row: readonly string[], column: number): string {
  return row[column] ?? "";
}

// The bytes of an example

interface Part {
  readonly bytes: Uint8Array;
  readonly comment: string;
}

/** As the codec packs: the annotation is wrong otherwise, and `hexBlock` notices. */
const packr = new Packr({ useRecords: false, mapsAsObjects: true });

function partsOf({ version, session, ack, broadcastAck, credit, messages, writtenAtMs }: KnownFrame): readonly Part[] {
  const header = [version, session, ack, broadcastAck, credit];
  const names = ["version", "session", "ack", "broadcastAck", "credit"];
  const told = names.map((name, i) => `${name} ${JSON.stringify(header[i])}`).join(", ");
  const time =
    typeof writtenAtMs === "number" ? [{ bytes: pack(writtenAtMs), comment: `writtenAtMs ${writtenAtMs}` }] : [];
  return [
    {
      bytes: concat([arrayHeader(6 + time.length), ...header.map(pack)]),
      comment: `frame of ${6 + time.length}: ${told}`,
    },
    {
      bytes: arrayHeader(messages.length),
      comment: messages.length === 1 ? "1 message" : `${messages.length} messages`,
    },
    ...messages.flatMap(messageParts),
    ...time,
  ];
}

function messageParts(message: Message): readonly Part[] {
  const { type, number } = LAYOUTS[message.kind];
  const values = message as unknown as Record<string, unknown>;
  const fields = writtenFields(message.kind, values);
  const start = concat([arrayHeader(3 + fields.length), pack(type), pack(number), pack(message.seq)]);
  const told = `message of ${3 + fields.length}: type ${type} ${typeName(type)}, kind ${number}, seq ${message.seq}`;
  return [
    { bytes: start, comment: told },
    ...fields.map(([name, field]) => {
      const value = field === "origin" && values[name] ? Object.values(values[name]) : values[name];
      return { bytes: pack(value), comment: `${name} ${tell(name, field, value)}` };
    }),
  ];
}

/** Without the optional ones at the end that say nothing. */
function writtenFields(kind: Message["kind"], values: Readonly<Record<string, unknown>>): readonly Field[] {
  const { fields } = LAYOUTS[kind];
  const last = fields.findLastIndex(([name, , optional]) => optional === undefined || saysSomething(values[name]));
  return fields.slice(0, last + 1);
}

function saysSomething(value: unknown): boolean {
  const hasLength = value instanceof Uint8Array || Array.isArray(value) || typeof value === "string";
  return hasLength ? value.length > 0 : Boolean(value);
}

/** Fields of type bin that hold raw bytes, and no MessagePack payload. */
const RAW_FIELDS: ReadonlySet<string> = new Set(["signature", "ticketKey", "chunk", "head"]);

function tell(name: string, type: FieldType, value: unknown): string {
  if (type !== "bin") return value === null ? "nil" : JSON.stringify(value);
  if (RAW_FIELDS.has(name)) return "(bin)";
  const bytes = value as Uint8Array;
  return bytes.length === 0 ? "(no bytes: undefined)" : `(bin) ${JSON.stringify(decodePayload(bytes, "example"))}`;
}

function pack(value: unknown): Uint8Array {
  return packr.pack(value);
}

function arrayHeader(length: number): Uint8Array {
  return length < 16 ? Uint8Array.of(0x90 + length) : Uint8Array.of(0xdc, length >> 8, length & 0xff);
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts);
}

const LINE_BYTES = 16;
const COMMENT_COLUMN = LINE_BYTES * 3 + 1;

function hexBlock(json: string): string {
  const frame = toFrame(json);
  const parts = partsOf(frame);
  if (!Buffer.from(encodeFrame(frame)).equals(concat(parts.map(({ bytes }) => bytes)))) {
    throw new Error(`the annotation of this example is not what the codec writes: ${json}`);
  }
  return parts.flatMap(linesOf).join("\n");
}

function linesOf({ bytes, comment }: Part): readonly string[] {
  const pairs = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0"));
  const lines: string[] = [];
  for (let i = 0; i < pairs.length; i += LINE_BYTES) lines.push(pairs.slice(i, i + LINE_BYTES).join(" "));
  return lines.map((line, i) => (i === 0 ? `${line.padEnd(COMMENT_COLUMN)}# ${comment}` : line));
}

// The files

const TABLE = /(<!-- kinds: generated -->\n)[\s\S]*?(<!-- end of kinds -->)/;
const EXAMPLE = /(```frame\n)([\s\S]*?)(```\n\n```hex\n)[\s\S]*?(```)/g;

function withKindTable(text: string): string {
  return text.replace(TABLE, (_, before: string, after: string) => `${before}\n${kindTable()}\n\n${after}`);
}

function withBytes(text: string): string {
  return text.replaceAll(EXAMPLE, (_, open: string, json: string, between: string, close: string) =>
    [open, json, between, hexBlock(json), "\n", close].join(""),
  );
}

function read(path: string): string {
  return readFileSync(new URL(`../${path}`, import.meta.url), "utf8");
}

writeOrCheck(PAGE, withKindTable(read(PAGE)), COMMAND);
writeOrCheck(FRAMES, withBytes(read(FRAMES)), COMMAND);
