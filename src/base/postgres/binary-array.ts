/**
 * Builds an array argument in PostgreSQL's binary format. For bulk writes it costs the client and the server less than
 * JSON does: no number is printed or parsed, and no string is quoted. `pg` sends a `Buffer` as it is.
 */

/** The object ids of the built-in element types. */
const ELEMENT_TYPES = { boolean: 16, bytea: 17, bigint: 20, text: 25 } as const;

const LENGTH_BYTES = 4;
const BIGINT_BYTES = 8;
/** What one UTF-16 code unit takes in UTF-8 at most. */
const UTF8_BYTES_MAX = 3;
const FIRST_BYTES = 256;

/** Add the elements row by row, then call `take` once. */
export class BinaryArray {
  readonly #type: number;
  readonly #columns: number | null;
  #bytes: Buffer;
  #at: number;
  #count = 0;

  /**
   * With `columns`, the array has two dimensions, and SQL reads it as `array[row][column]`. The buffer grows beyond
   * `expectedBytes` if it must.
   */
  constructor(type: keyof typeof ELEMENT_TYPES, columns: number | null = null, expectedBytes = 0) {
    this.#bytes = Buffer.allocUnsafe(FIRST_BYTES + expectedBytes);
    this.#type = ELEMENT_TYPES[type];
    this.#columns = columns;
    this.#at = columns === null ? 20 : 28;
  }

  /** Takes a safe integer. */
  bigint(value: number | null): this {
    if (value === null) return this.#null();
    const at = this.#element(BIGINT_BYTES);
    this.#int32(at, Math.floor(value / 2 ** 32));
    this.#int32(at + 4, value);
    return this;
  }

  /** Takes a well-formed string without NUL. */
  text(value: string | null): this {
    if (value === null) return this.#null();
    this.#reserve(LENGTH_BYTES + UTF8_BYTES_MAX * value.length);
    this.#element(writeUtf8(this.#bytes, this.#at + LENGTH_BYTES, value));
    return this;
  }

  bytea(value: Uint8Array | null): this {
    if (value === null) return this.#null();
    const at = this.#element(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  /** Returns the argument, or null if there are no elements. */
  take(): Buffer | null {
    if (this.#count === 0) return null;
    const sizes = this.#columns === null ? [this.#count] : [this.#count / this.#columns, this.#columns];
    this.#int32(0, sizes.length);
    this.#int32(4, 1); // it may contain nulls
    this.#int32(8, this.#type);
    sizes.forEach((size, dimension) => {
      this.#int32(12 + 8 * dimension, size);
      this.#int32(16 + 8 * dimension, 1); // the first subscript
    });
    return this.#bytes.subarray(0, this.#at);
  }

  #null(): this {
    this.#int32(this.#element(0) - LENGTH_BYTES, -1);
    return this;
  }

  /** Adds an element of this length, and returns where its content begins. */
  #element(length: number): number {
    this.#reserve(LENGTH_BYTES + length);
    this.#int32(this.#at, length);
    this.#at += LENGTH_BYTES + length;
    this.#count++;
    return this.#at - length;
  }

  /** Writes the low 32 bits, the most significant byte first. */
  #int32(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(4 * this.#at + length);
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#bytes = larger;
  }
}

/** Up to this length, a loop copies ASCII faster than a call into the runtime. */
const SHORT_TEXT = 24;

/** Returns the number of bytes written. */
function writeUtf8(bytes: Buffer, at: number, text: string): number {
  if (text.length > SHORT_TEXT) return bytes.write(text, at);
  for (let place = 0; place < text.length; place++) {
    const code = text.charCodeAt(place);
    if (code > 0x7f) return bytes.write(text, at);
    bytes[at + place] = code;
  }
  return text.length;
}
