/**
 * Payloads to bytes: each value is checked where it is written, in one walk.
 *
 * msgpackr needs a walk of its own for what it would send as something else, and would still be slower. Of the values that
 * JSON does not have, it encodes the dates and the bigints.
 */
import { isBytes, isDate, isPlainPrototype } from "../../../base/realms.js";
import { expandsTooFar } from "./expanded-size.js";
import { packr } from "../msgpack.js";
import { DEPTH_MAX } from "../well-formed.js";
import { Writer } from "../writer.js";

/** Levels of a payload; one less than the check on arrival allows. */
const PAYLOAD_DEPTH_MAX = DEPTH_MAX - 1;

const INT64_MIN = -(2n ** 63n);
const UINT64_MAX = 2n ** 64n - 1n;

/** A payload that grows past this size is measured before more of it is written. Smaller ones pay nothing. */
const MEASURED_BYTES = 1_048_576;
const EXPANDS_TOO_FAR = new RangeError("is too large, because parts that it refers to many times are sent each time");

/** What keeps a value from travelling. */
export interface Fault {
  /** Where in the value: ".a[1]"; empty for the value itself. */
  readonly place: string;
  readonly rule: string;
}

/** The bytes of a payload around one of its parts. */
export interface Surround {
  readonly before: Uint8Array;
  readonly after: Uint8Array;
  /** How many lists and maps contain the part. */
  readonly depth: number;
}

/** Counts the fields that `writeEntry` has left out. */
let omissions = 0;

/** Its payloads share slabs: it is for such as live about equally long. */
export class PayloadEncoder {
  /** Whether the latest value had a field that is `undefined`, which its bytes leave out. */
  hasOmitted = false;
  readonly #writer: Writer;
  #isWriting = false;
  /** The value that is being written, until it has been measured. */
  #unmeasured: unknown;

  constructor(slabBytes?: number) {
    this.#writer = new Writer(slabBytes, (bytes) => this.#checkSize(bytes));
  }

  /** The bytes of a value, or the first fault in it. With `surround`, the value is a part of that payload. */
  encode(value: unknown, surround?: Surround): Uint8Array | Fault {
    // A getter of the value may send something itself.
    if (this.#isWriting) return new PayloadEncoder().encode(value, surround);
    this.#isWriting = true;
    this.#unmeasured = value;
    try {
      if (surround !== undefined) this.#writer.raw(surround.before);
      const omissionsBefore = omissions;
      const found = write(this.#writer, value, surround?.depth ?? 0);
      this.hasOmitted = omissions !== omissionsBefore;
      if (surround !== undefined) this.#writer.raw(surround.after);
      return found ?? this.#writer.take();
    } catch (error) {
      if (error === EXPANDS_TOO_FAR) return fault(EXPANDS_TOO_FAR.message);
      throw error;
    } finally {
      this.#unmeasured = undefined;
      this.#writer.discard();
      this.#isWriting = false;
    }
  }

  #checkSize(bytes: number): void {
    if (bytes <= MEASURED_BYTES) return;
    const value = this.#unmeasured;
    this.#unmeasured = undefined;
    if (expandsTooFar(value)) throw EXPANDS_TOO_FAR;
  }
}

export function fits64Bits(value: bigint): boolean {
  return value >= INT64_MIN && value <= UINT64_MAX;
}

function fault(rule: string): Fault {
  return { place: "", rule };
}

/** Returns the first fault; its place is put together on the way back, because nearly all values have none. */
function write(writer: Writer, value: unknown, depth: number): Fault | null {
  // No `switch`: for that, Node 20 makes the name of the type and compares texts.
  if (typeof value === "object") return writeObject(writer, value, depth);
  if (typeof value === "string") writeText(writer, value);
  else if (typeof value === "number" && Number.isFinite(value)) writer.number(value);
  else if (typeof value === "boolean") writer.bool(value);
  else return writeRare(writer, value);
  return null;
}

function writeRare(writer: Writer, value: unknown): Fault | null {
  if (typeof value === "number") return fault(`is ${value}, which is not a JSON number`);
  if (typeof value !== "bigint") return fault(`is of type ${typeof value}, which cannot travel`);
  if (!fits64Bits(value)) return fault("exceeds 64 bits");
  writer.raw(packr.pack(value));
  return null;
}

/** Half of a surrogate pair, as `slice` leaves it of an emoji, becomes U+FFFD. */
function writeText(writer: Writer, value: string): void {
  if (!writer.ascii(value)) writer.utf8(value);
}

function writeObject(writer: Writer, value: object | null, depth: number): Fault | null {
  if (value === null) {
    writer.nil();
    return null;
  }
  const isList = Array.isArray(value);
  if (!isList && !isPlainPrototype(Object.getPrototypeOf(value))) return writeInstance(writer, value);
  if (depth >= PAYLOAD_DEPTH_MAX) return fault(`is nested deeper than ${PAYLOAD_DEPTH_MAX} levels or refers to itself`);
  return isList ? writeList(writer, value, depth) : writeMap(writer, value as Record<string, unknown>, depth);
}

function writeInstance(writer: Writer, value: object): Fault | null {
  if (isBytes(value)) {
    if (Buffer.isBuffer(value)) writer.buffer(value);
    else writer.bin(value);
    return null;
  }
  if (isDate(value)) return writeDate(writer, value.getTime());
  const { constructor } = Object.getPrototypeOf(value) as { constructor?: { name?: string } };
  return fault(`is an instance of ${constructor?.name ?? "a class"}; send a plain object instead`);
}

function writeDate(writer: Writer, ms: number): Fault | null {
  if (Number.isNaN(ms)) return fault("is an invalid Date");
  // A date of ours: msgpackr knows no others.
  writer.raw(packr.pack(new Date(ms)));
  return null;
}

function writeList(writer: Writer, values: readonly unknown[], depth: number): Fault | null {
  const { length } = values;
  writer.list(length);
  for (let i = 0; i < length; i++) {
    const found = write(writer, values[i], depth + 1);
    if (found !== null) return { ...found, place: `[${i}]${found.place}` };
  }
  return null;
}

function writeMap(writer: Writer, record: Record<string, unknown>, depth: number): Fault | null {
  const opened = writer.openMap();
  let entries = 0;
  // Inherited ones come too, though they do not travel: this is several times faster than a list of the own ones, and V8
  // knows here what this old form of the question comes to; of `Object.hasOwn` it does not.
  for (const key in record) {
    if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
    const value = record[key];
    const found = writeEntry(writer, key, value, depth);
    if (found !== null) return found;
    if (value !== undefined) entries++;
  }
  writer.closeMap(opened, entries);
  return null;
}

/** What is undefined is left out, as JSON does it. */
function writeEntry(writer: Writer, key: string, value: unknown, depth: number): Fault | null {
  if (key === "__proto__") return { place: `.${key}`, rule: "is a reserved property name" };
  if (value === undefined) {
    omissions++;
    return null;
  }
  writeText(writer, key);
  const found = write(writer, value, depth + 1);
  return found === null ? null : { ...found, place: `.${key}${found.place}` };
}
