/**
 * When a snapshot is due, and how it is written: in parts, each a record of its own among the others, so that nothing waits
 * for it. All who read the log know which are complete, so that the next holder goes on from there.
 *
 * L9. Records are removed only before the last snapshot but one, after the last one has come back whole. Only an erasure
 *     removes those before the last one, once the backend has that on its disks.
 */
import type { Change } from "../../machines/state/log-machine.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import { Writer } from "../tree/protocol/writer.js";
import type { Run } from "./change-runs.js";
import type { SnapshotPart } from "./record-codec.js";

/** A part takes about so many bytes at most, unless a single value is larger: its making holds the event loop for about a millisecond. */
const PART_BYTES_MAX = 65_536;

/** Records that take so many bytes are worth a snapshot, however few they are. */
const WORTHWHILE_BYTES = 16_777_216;

/** A log holds up to three snapshots and the records between them; those between two may take this share of a size limit. */
const SHARE_OF_LIMIT = 1 / 8;

/** About what a backend stores with each record, such as its subject and checksum. */
const STORED_OVERHEAD_BYTES = 128;

export interface CompleteSnapshot {
  /** Of its first part. */
  readonly sequence: number;
  readonly index: number;
  /** Of its last part. */
  readonly wallMs: number;
  readonly bytes: number;
}

interface Begun extends CompleteSnapshot {
  bytes: number;
  readonly term: number;
}

/** What a reader knows of the snapshots in its log. */
export class SnapshotHistory {
  readonly #every: number;
  readonly #bytesMax: () => number;
  #latest: CompleteSnapshot = { sequence: 0, index: 0, wallMs: 0, bytes: 0 };
  #begun: Begun | null = null;
  /** What was written since the latest one began, without its own parts. */
  #records = 0;
  #bytes = 0;
  /** What was written before snapshots that have begun since the latest complete one. */
  #unfinishedBytes = 0;

  /** `every`: records from one to the next, at least. `bytesMax` returns the log's size limit. */
  constructor(every: number, bytesMax: () => number = () => Infinity) {
    this.#every = every;
    this.#bytesMax = bytesMax;
  }

  get latest(): CompleteSnapshot {
    return this.#latest;
  }

  get isBegun(): boolean {
    return this.#begun !== null;
  }

  /** At least about what the next snapshot takes. */
  get bytes(): number {
    return this.#latest.bytes + this.#bytes + this.#unfinishedBytes;
  }

  /** Writing snapshots takes at most as much as writing what they replace. */
  get isDue(): boolean {
    const isMuch = this.#records >= this.#every || this.#bytes >= WORTHWHILE_BYTES;
    const storedBytes = this.#bytes + this.#records * STORED_OVERHEAD_BYTES;
    const isFilling = storedBytes >= Math.max(this.#bytesMax() * SHARE_OF_LIMIT, this.#latest.bytes);
    return this.#begun === null && (isFilling || (isMuch && this.#bytes >= this.#latest.bytes));
  }

  /** A record that counts. Returns the sequence before which nothing is needed any more, or null. */
  read(part: SnapshotPart | null, { sequence, index, wallMs, bytes, term }: Begun): number | null {
    if (part === null) {
      this.#records++;
      this.#bytes += bytes;
    }
    if (part?.step === "first") this.#begin({ sequence, index, wallMs, bytes: 0, term });
    if (this.#begun?.term !== term) this.#begun = null;
    if (part === null || this.#begun === null) return null;
    this.#begun.bytes += bytes;
    return part.step === "last" ? this.#complete({ ...this.#begun, wallMs }) : null;
  }

  #begin(begun: Begun): void {
    this.#begun = begun;
    this.#unfinishedBytes += this.#bytes;
    this.#records = this.#bytes = 0;
  }

  #complete(begun: CompleteSnapshot): number | null {
    const { sequence } = this.#latest;
    this.#latest = begun;
    this.#unfinishedBytes = 0;
    this.#begun = null;
    return sequence === 0 ? null : sequence; // L9
  }
}

const writer = new Writer();

/** Encodes a snapshot, part after part, as the state is when each is made. */
export class SnapshotWriter {
  readonly #changes: Iterator<Change, unknown>;
  readonly #partBytes: number;
  #isBegun = false;
  /** Did not fit into the last part. */
  #next: Uint8Array | null;

  constructor(changes: Iterable<Change>, recordBytesMax: number) {
    this.#changes = changes[Symbol.iterator]();
    this.#partBytes = Math.min(PART_BYTES_MAX, recordBytesMax / 4);
    this.#next = this.#encodeNext();
  }

  part(): SnapshotPart {
    const values: Uint8Array[] = [];
    for (let bytes = 0; this.#next !== null; this.#next = this.#encodeNext()) {
      bytes += this.#next.length;
      if (bytes > this.#partBytes && values.length > 0) break;
      values.push(this.#next);
    }
    return { step: this.#step(), values: joined(values) };
  }

  #step(): SnapshotPart["step"] {
    const isFirst = !this.#isBegun;
    this.#isBegun = true;
    if (isFirst) return "first";
    return this.#next === null ? "last" : "next";
  }

  #encodeNext(): Uint8Array | null {
    const { done, value: change } = this.#changes.next();
    return done === true ? null : encodePayload([change.table, change.key, change.value] satisfies Run, "value");
  }
}

function joined(values: readonly Uint8Array[]): Uint8Array {
  writer.list(values.length);
  for (const value of values) writer.raw(value);
  return writer.take();
}
