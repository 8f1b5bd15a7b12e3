/**
 * The bytes of a backup file.
 *
 *     signature (12 bytes) | format (uint32) | section … | SHA-256 of all bytes before it
 *
 * A section is a uint32 length followed by that many bytes. The first one is the header, in JSON. Each other one is a
 * MessagePack list of `[table, key, value]`, as in a log's snapshots. Numbers are big-endian. Later formats keep the
 * signature, the format number and the checksum in their places. Readers ignore fields of the header that they do not know.
 */
import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LogTables } from "../../../machines/log/log-tables.js";
import type { LogPosition } from "../../../machines/log/restored-state.js";
import { RequestRefusedError } from "../../base/errors.js";
import { isPath } from "../../tree/protocol/path.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import { forEachChange, type Run } from "../change-runs.js";
import { SnapshotWriter } from "../snapshots.js";
import type { LogImage } from "./image.js";
import { Pieces } from "./pieces.js";

/** Says which other backups a file belongs with. */
export interface BackupSet {
  /** The same in all files that one run of the backup wrote. */
  readonly id: string;
  /** The log whose backup lists the members. */
  readonly index: string;
  /** All logs of the set. Only the backup of `index` has this list. */
  readonly logs?: readonly string[];
}

/** Describes a backup file. */
export interface BackupInfo {
  /** The version of the file's layout. */
  readonly format: number;
  /** The name of the log that was copied. */
  readonly log: string;
  /** When the backup was taken, in milliseconds since 1970. */
  readonly createdAtMs: number;
  readonly position: LogPosition;
  /** The number of values in the log's tables. */
  readonly rows: number;
  /** The size of the file. */
  readonly bytes: number;
  /** The SHA-256 of the file without its last 32 bytes, which hold this value; in hexadecimal. */
  readonly checksum: string;
  /** Present if the file is one of a set, as `fractal-tree backup --actors` writes them. */
  readonly set?: BackupSet;
}

export interface EncodedBackup {
  readonly info: BackupInfo;
  readonly bytes: Pieces;
}

type Header = Pick<BackupInfo, "log" | "createdAtMs" | "position" | "rows" | "set">;

const FORMAT = 1;
const NAME = "FTBACKUP";
/** The last four bytes change when a tool treats the file as text. */
const SIGNATURE = Buffer.from(`${NAME}\r\n\x80\n`, "latin1");
const CHECKSUM_BYTES = 32;
const SECTIONS_AT = SIGNATURE.length + 4;

/** Encodes the rows in lists of at most 64 KiB, or a quarter of `bytesMax`. A larger row has a list of its own. */
export function* encodeRows(tables: LogTables, bytesMax = Infinity): Iterable<Uint8Array> {
  const writer = new SnapshotWriter(tables.before(Infinity), bytesMax);
  for (let isLast = false; !isLast;) {
    const { step, values } = writer.part();
    isLast = step === "last";
    yield values.slice();
  }
}

export function countRows(tables: LogTables): number {
  let rows = 0;
  for (const _ of tables.before(Infinity)) rows++;
  return rows;
}

/** Yields to the event loop between sections, so that a leader in the same process stays responsive. */
export async function encodeBackup(image: LogImage, signal: AbortSignal): Promise<EncodedBackup> {
  const { name: log, createdAtMs, position, tables } = image;
  const header: Header = { log, createdAtMs, position, rows: countRows(tables) };
  const hash = createHash("sha256");
  const chunks: Uint8Array[] = [];
  const add = (...some: readonly Uint8Array[]): void => {
    for (const chunk of some) hash.update(chunk);
    chunks.push(...some);
  };
  const json = Buffer.from(JSON.stringify(header));
  add(SIGNATURE, uint32(FORMAT), uint32(json.length), json);
  for (const rows of encodeRows(tables)) {
    add(uint32(rows.length), rows);
    await nextTurn();
    signal.throwIfAborted();
  }
  const checksum = hash.digest();
  const bytes = new Pieces([...chunks, checksum]);
  return { bytes, info: { format: FORMAT, ...header, bytes: bytes.length, checksum: checksum.toString("hex") } };
}

/** Returns a copy of a backup whose header names its set. */
export function withSet({ info, bytes }: EncodedBackup, set: BackupSet): EncodedBackup {
  const rowsAt = SECTIONS_AT + 4 + uint32At(bytes, SECTIONS_AT);
  const header = JSON.parse(copyOf(bytes, SECTIONS_AT + 4, rowsAt).toString()) as Header;
  const json = Buffer.from(JSON.stringify({ ...header, set }));
  const rows = bytes.range(rowsAt, bytes.length - CHECKSUM_BYTES);
  const chunks = [copyOf(bytes, 0, SECTIONS_AT), uint32(json.length), json, ...rows];
  const checksum = checksumOf(chunks);
  const changed = new Pieces([...chunks, checksum]);
  return { bytes: changed, info: { ...info, bytes: changed.length, checksum: checksum.toString("hex"), set } };
}

/** Checks and decodes a whole backup. `source` names it in errors. @throws RequestRefusedError */
export function decodeBackup(bytes: Pieces, source: string): { readonly info: BackupInfo; readonly image: LogImage } {
  const problem = problemOf(bytes);
  if (problem !== null) throw damaged(source, problem);
  const format = uint32At(bytes, SIGNATURE.length);
  if (format > FORMAT) {
    const message = `${source} has backup format ${format}, and this version reads up to ${FORMAT}; update fractal-tree`;
    throw new RequestRefusedError({ code: "BACKUP_TOO_NEW", message });
  }
  const content = contentOf(bytes);
  if (content === null) throw damaged(source, "has a valid checksum, but its content is not that of a backup");
  const { log, createdAtMs, position, rows, set } = content.header;
  const checksum = copyOf(bytes, bytes.length - CHECKSUM_BYTES).toString("hex");
  return {
    info: {
      format,
      log,
      createdAtMs,
      position,
      rows,
      bytes: bytes.length,
      checksum,
      ...(set !== undefined && { set }),
    },
    image: { name: log, createdAtMs, position, tables: content.tables },
  };
}

function problemOf(bytes: Pieces): string | null {
  const start = copyOf(bytes, 0, SIGNATURE.length);
  if (bytes.length === 0) return "is empty";
  if (start[0] === 0x1f && start[1] === 0x8b) return "is compressed with gzip; decompress it first";
  if (!start.equals(SIGNATURE.subarray(0, start.length))) {
    const wasText = copyOf(bytes, 0, 64).toString("latin1").replaceAll("\0", "").includes(NAME);
    if (wasText) return "was changed by a tool that treated it as text; copy the original in binary mode";
    return 'is not a file that "fractal-tree backup" wrote';
  }
  if (bytes.length < SECTIONS_AT + CHECKSUM_BYTES) return "is truncated; use another copy";
  const checksumAt = bytes.length - CHECKSUM_BYTES;
  if (checksumOf(bytes.range(0, checksumAt)).equals(copyOf(bytes, checksumAt))) return null;
  return "is damaged or truncated: its checksum does not match; use another copy";
}

function contentOf(bytes: Pieces): { readonly header: Header; readonly tables: LogTables } | null {
  try {
    const lists = sectionsOf(bytes);
    const json = lists.next().value ?? "";
    const header = JSON.parse(json.toString()) as Header;
    const tables = new LogTables();
    for (const list of lists) {
      for (const run of decodePayload(list, "backup") as readonly Run[])
        forEachChange(run, (change) => tables.apply(change, 0));
    }
    const { index, term, token, wallMs } = header.position;
    const hasNumbers = [header.createdAtMs, index, term, token, wallMs].every((each) => Number.isSafeInteger(each));
    const { log, set } = header;
    const names = set === undefined ? [log] : [log, set.index, ...(set.logs ?? [])];
    return hasNumbers && names.every((name) => isPath(name)) && header.rows === countRows(tables)
      ? { header, tables }
      : null;
  } catch {
    return null;
  }
}

function* sectionsOf(bytes: Pieces): Generator<Buffer, void> {
  const end = bytes.length - CHECKSUM_BYTES;
  for (let at = SECTIONS_AT; at < end;) {
    const start = at + 4;
    at = start + uint32At(bytes, at);
    yield copyOf(bytes, start, Math.min(at, end));
  }
}

function damaged(source: string, problem: string): RequestRefusedError {
  return new RequestRefusedError({ code: "BACKUP_DAMAGED", message: `${source} ${problem}` });
}

function checksumOf(pieces: Iterable<Uint8Array>): Buffer {
  const hash = createHash("sha256");
  for (const piece of pieces) hash.update(piece);
  return hash.digest();
}

function uint32At(bytes: Pieces, offset: number): number {
  return copyOf(bytes, offset, offset + 4).readUInt32BE();
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function copyOf(bytes: Pieces, start: number, end: number = bytes.length): Buffer {
  return Buffer.concat([...bytes.range(start, end)]);
}
