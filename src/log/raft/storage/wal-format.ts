/**
 * The bytes of a write-ahead log: blocks of `FTW`, a format, a length, a CRC-32 and records. The checksum begins with the block's
 * offset, so that users' data never passes for a block. A file begins with a checkpoint, which an empty block seals.
 *
 * RA15. Each sync writes one block, so that a crash can tear only the last. A bad block before a good one is damage, and refused.
 */
import { crc32 } from "node:zlib";
import {
  batchOf,
  type Entry,
  type HardState,
  type Saved,
  type Snapshot,
  type Write,
} from "../../../../machines/raft/messages.js";
import { Reader } from "../../../tree/protocol/reader.js";
import { Writer } from "../../../tree/protocol/writer.js";
import { COUNT, ENTRIES, NAME, objectOf, SNAPSHOT, variantsOf } from "../codec.js";
import { failures, type Whose } from "../failures.js";
import { type Identity, IDENTITY } from "../identity.js";
import type { ReadableFile } from "./disk.js";

export type WalRecord =
  | { readonly type: "identity"; readonly identity: Identity }
  /** The group begins anew; its snapshot's entries follow as `state`. */
  | { readonly type: "snapshot"; readonly group: string; readonly snapshot: Snapshot }
  | { readonly type: "state"; readonly group: string; readonly entries: readonly Entry[] }
  | { readonly type: "entries"; readonly group: string; readonly entries: readonly Entry[] }
  | { readonly type: "hardState"; readonly group: string; readonly hardState: HardState };

/** All that a member keeps. */
export interface Contents {
  readonly identity: Identity;
  readonly groups: ReadonlyMap<string, Saved>;
}

export interface Recovered extends Contents {
  /** Of the blocks that are whole, bytes. */
  readonly length: number;
  readonly checkpointBytes: number;
  readonly format: number;
}

const RECORD = variantsOf<WalRecord>({
  identity: { identity: IDENTITY },
  snapshot: { group: NAME, snapshot: SNAPSHOT },
  state: { group: NAME, entries: ENTRIES },
  entries: { group: NAME, entries: ENTRIES },
  hardState: { group: NAME, hardState: objectOf<HardState>({ term: COUNT, vote: NAME, commit: COUNT }) },
});

const MAGIC = Buffer.from("FTW");
/** All blocks of a file have one format. Those of 1 have the same layout, but hold no log records of wire version 5. */
export const WAL_FORMAT = 2;
const HEADER_BYTES = 12;
/** To make so many bytes holds the event loop for a millisecond or two. */
const SLICE_BYTES = 524_288;

const writer = new Writer();

/** True for the folder of a member that has stored no entry, cast no vote and met no other member. */
export function isBlank({ identity, groups }: Contents): boolean {
  return identity.disks.length === 1 && [...groups.values()].every(isUnused);
}

function isUnused({ hardState, snapshot, entries }: Saved): boolean {
  return hardState.term === 0 && snapshot.index === 0 && entries.length === 0;
}

export function encodeWalRecord(record: WalRecord): Uint8Array {
  RECORD.write(writer, record);
  return writer.take();
}

export function* recordsOf(group: string, { hardState, snapshot, entries }: Write): Iterable<Uint8Array> {
  if (snapshot !== null) {
    yield encodeWalRecord({ type: "snapshot", group, snapshot: { ...snapshot, entries: [] } });
    yield* sliced("state", group, snapshot.entries);
  }
  yield* sliced("entries", group, entries);
  yield encodeWalRecord({ type: "hardState", group, hardState });
}

function* sliced(type: "state" | "entries", group: string, all: readonly Entry[]): Iterable<Uint8Array> {
  for (let start = 0; start < all.length;) {
    const entries = batchOf(all, start, SLICE_BYTES);
    start += entries.length;
    yield encodeWalRecord({ type, group, entries });
  }
}

/** The records of a checkpoint, block by block. */
export function* checkpointOf({ identity, groups }: Contents): Iterable<readonly Uint8Array[]> {
  const records = [encodeWalRecord({ type: "identity", identity })];
  let bytes = 0;
  for (const [group, saved] of groups) {
    for (const record of recordsOf(group, saved)) {
      if (bytes >= SLICE_BYTES) yield records.splice(0);
      bytes = (records.length === 0 ? 0 : bytes) + record.length;
      records.push(record);
    }
  }
  yield records;
  yield [];
}

export function blockOf(records: readonly Uint8Array[], offset: number, format: number = WAL_FORMAT): Uint8Array {
  const block = Buffer.concat([headerOf(format), ...records]);
  block.writeUInt32BE(block.length - HEADER_BYTES, 4);
  block.writeUInt32BE(checksum(block.subarray(HEADER_BYTES), offset), 8);
  return block;
}

function headerOf(format: number): Buffer {
  return Buffer.concat([MAGIC, Buffer.of(format)], HEADER_BYTES);
}

function checksum(records: Uint8Array, offset: number): number {
  return records.length === 0 ? offset >>> 0 : crc32(records, offset >>> 0);
}

/** Finds the blocks of a file, of which it keeps one piece in memory. */
class BlockReader {
  readonly #file: ReadableFile;
  /** The first four bytes of each block. */
  readonly #mark: number;
  #piece: Buffer = Buffer.alloc(0);
  #pieceOffset = 0;

  constructor(file: ReadableFile, format: number) {
    this.#file = file;
    this.#mark = headerOf(format).readUInt32BE(0);
  }

  /** The records of the block at this offset; null if there is none, or not all of it. */
  async blockAt(offset: number): Promise<Buffer | null> {
    const header = await this.bytesAt(offset, HEADER_BYTES);
    if (header === null || header.readUInt32BE(0) !== this.#mark) return null;
    const records = await this.bytesAt(offset + HEADER_BYTES, header.readUInt32BE(4));
    return records !== null && checksum(records, offset) === header.readUInt32BE(8) ? records : null;
  }

  async hasBlockAfter(offset: number): Promise<boolean> {
    for (let start = offset + 1; start < this.#file.size;) {
      const piece = await this.#file.read(start, HEADER_BYTES);
      if (piece.length < HEADER_BYTES) break;
      for (let at = piece.indexOf(MAGIC); at !== -1; at = piece.indexOf(MAGIC, at + 1))
        if ((await this.blockAt(start + at)) !== null) return true;
      // The pieces overlap, because a block may begin in the last bytes of one.
      start += piece.length - MAGIC.length + 1;
    }
    return false;
  }

  /** Null if the file ends before them. */
  async bytesAt(offset: number, length: number): Promise<Buffer | null> {
    if (offset + length > this.#file.size) return null;
    if (offset < this.#pieceOffset || offset + length > this.#pieceOffset + this.#piece.length) {
      this.#piece = await this.#file.read(offset, length);
      this.#pieceOffset = offset;
    }
    const start = offset - this.#pieceOffset;
    return start + length > this.#piece.length ? null : this.#piece.subarray(start, start + length);
  }
}

/** Reads a file, also while its member appends to it. @throws RaftMemberError */
export async function recover(file: ReadableFile, whose: Whose): Promise<Recovered> {
  const start = await new BlockReader(file, WAL_FORMAT).bytesAt(0, MAGIC.length + 1);
  const format = start?.indexOf(MAGIC) === 0 ? start.readUInt8(MAGIC.length) : WAL_FORMAT;
  if (format > WAL_FORMAT) throw failures.tooNew(whose, format);
  let blocks = new BlockReader(file, format);
  const replay = new Replay();
  let [length, checkpointBytes] = [0, 0];
  for (;;) {
    let records = await blocks.blockAt(length);
    if (records === null) {
      if (!(await blocks.hasBlockAfter(length))) break;
      // A running member may have written both blocks since the first one was read.
      blocks = new BlockReader(file, format);
      records = await blocks.blockAt(length);
    }
    if (records === null) throw failures.damaged(whose, length); // RA15
    replay.read(records);
    length += HEADER_BYTES + records.length;
    if (records.length === 0) checkpointBytes ||= length;
  }
  const { identity, groups } = replay;
  if (identity === null || checkpointBytes === 0) throw failures.damaged(whose, length);
  return { identity, groups, length, checkpointBytes, format };
}

interface Replayed {
  hardState: HardState;
  readonly snapshot: Snapshot & { readonly entries: Entry[] };
  readonly entries: Entry[];
}

class Replay {
  identity: Identity | null = null;
  readonly groups = new Map<string, Replayed>();
  readonly #reader = new Reader();

  read(records: Uint8Array): void {
    this.#reader.open(records);
    while (!this.#reader.isAtEnd) this.#take(RECORD.read(this.#reader));
  }

  #take(record: WalRecord): void {
    if (record.type === "identity") return void (this.identity = record.identity);
    if (record.type === "snapshot") return this.#begin(record.group, record.snapshot);
    const group = this.groups.get(record.group) as Replayed;
    if (record.type === "hardState") return void (group.hardState = record.hardState);
    if (record.type === "entries") group.entries.length = (record.entries[0] as Entry).index - group.snapshot.index - 1;
    for (const entry of record.entries) (record.type === "state" ? group.snapshot : group).entries.push(entry);
  }

  #begin(group: string, snapshot: Snapshot): void {
    const hardState = { term: 0, vote: "", commit: 0 };
    this.groups.set(group, { hardState, snapshot: { ...snapshot, entries: [] }, entries: [] });
  }
}
