/** Estimates the memory that the rows of logs take. The estimate depends only on the rows, and not on the garbage collector. */

/** What V8 needs beside the content, in bytes, on a 64-bit platform. */
const ROW_BYTES = 150;
const STRING_BYTES = 24;
const OBJECT_BYTES = 48;
const FIELD_BYTES = 16;
const BUFFER_BYTES = 200;

export class Footprint {
  /** Of the JavaScript heap. */
  heapBytes = 0;
  /** Of the content: strings and binary values. A log keeps it several times, outside the heap. */
  contentBytes = 0;

  /** Counts a change of a row. An undefined value is a row that does not exist. */
  replace(key: string, before: unknown, after: unknown): void {
    if (before !== undefined) this.#count(before, -1);
    if (after !== undefined) this.#count(after, 1);
    const rows = Number(after !== undefined) - Number(before !== undefined);
    this.heapBytes += rows * (ROW_BYTES + key.length);
    this.contentBytes += rows * key.length;
  }

  clear(): void {
    this.heapBytes = 0;
    this.contentBytes = 0;
  }

  #count(value: unknown, sign: 1 | -1): void {
    if (typeof value === "string") {
      this.heapBytes += sign * (STRING_BYTES + value.length);
      this.contentBytes += sign * value.length;
    } else if (typeof value === "object" && value !== null) this.#countObject(value, sign);
  }

  #countObject(value: object, sign: 1 | -1): void {
    if (ArrayBuffer.isView(value)) {
      this.heapBytes += sign * BUFFER_BYTES;
      this.contentBytes += sign * value.byteLength;
      return;
    }
    const fields: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
    this.heapBytes += sign * (OBJECT_BYTES + FIELD_BYTES * fields.length);
    this.contentBytes += sign * fields.length;
    for (const field of fields) this.#count(field, sign);
  }
}
