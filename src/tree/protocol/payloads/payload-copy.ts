/**
 * Small JSON payloads on their way within one thread: copied as they would arrive, and not written as bytes.
 *
 * Fast because: writing and reading input and result were two thirds of a command in memory (decision 30).
 */

/** What a value, and a list or map, take at most besides their content, in memory or written: bytes. */
const VALUE_BYTES = 16;
const HOLDER_BYTES = 48;
/** Of one UTF-16 unit. */
const UNIT_BYTES = 3;
/** Deeper values are left to the encoder, which knows the limit. */
const COPY_DEPTH_MAX = 16;
/** From this length on V8 makes a part of a text a view of the whole. */
const VIEW_LENGTH_MIN = 13;

type Fields = Record<string, unknown>;

/** Shares nothing with what it was made of, nor with those who read it. */
export class PayloadCopy {
  /** At least what it takes, bytes; above `bytesMax` if it is too large, or not all of it is plain JSON. */
  length = 0;
  /** To be encoded, never handed out. What is beyond `bytesMax` stands in it as it was given. */
  readonly value: unknown;
  readonly #bytesMax: number;
  readonly #isKept: boolean;

  constructor(value: object, isKept: boolean, bytesMax: number) {
    this.#isKept = isKept;
    this.#bytesMax = bytesMax;
    this.value = this.#copy(value, 0);
  }

  /** The reader's own. */
  read(): unknown {
    return clone(this.value);
  }

  #copy(value: unknown, depth: number): unknown {
    this.length += VALUE_BYTES;
    if (this.length > this.#bytesMax || value === null || typeof value === "boolean") return value;
    if (typeof value === "string") return this.#text(value);
    if (typeof value === "number" && Number.isFinite(value)) return value + 0; // -0 arrives as 0
    if (typeof value !== "object" || depth >= COPY_DEPTH_MAX) return this.#leave(value);
    this.length += HOLDER_BYTES;
    if (Array.isArray(value)) return this.#list(value, depth);
    return Object.getPrototypeOf(value) === Object.prototype ? this.#map(value as Fields, depth) : this.#leave(value);
  }

  /** Results are kept for long: twenty characters cut from a megabyte must not keep the rest alive. */
  #text(text: string): string {
    this.length += UNIT_BYTES * text.length;
    if (this.length > this.#bytesMax || !text.isWellFormed()) return this.#leave(text);
    return this.#isKept && text.length >= VIEW_LENGTH_MIN ? ` ${text}`.slice(1) : text;
  }

  #list(values: readonly unknown[], depth: number): readonly unknown[] {
    const { length } = values;
    if (length * VALUE_BYTES > this.#bytesMax) return this.#leave(values);
    const copy: unknown[] = [];
    for (let i = 0; i < length; i++) copy.push(this.#copy(values[i], depth + 1));
    return copy;
  }

  #map(fields: Fields, depth: number): Fields {
    const copy: Fields = {};
    for (const name in fields) {
      if (!Object.prototype.hasOwnProperty.call(fields, name)) continue;
      if (name === "__proto__" || !name.isWellFormed()) return this.#leave(fields);
      this.length += UNIT_BYTES * name.length;
      const value = fields[name];
      if (value !== undefined && !trySet(copy, name, this.#copy(value, depth + 1))) return this.#leave(fields);
    }
    return copy;
  }

  /** To the encoder, which sends it or says why not. */
  #leave<Value>(value: Value): Value {
    this.length += this.#bytesMax;
    return value;
  }
}

/**
 * Returns a copy as decoding would make it, or undefined if the value is not plain JSON of about `bytesMax` at most.
 * With `isKept`, strings are copied too, so that the copy keeps no longer string alive from which they were cut.
 */
export function copyIfSmall<Value extends object>(value: Value, bytesMax: number, isKept = false): Value | undefined {
  const copy = new PayloadCopy(value, isKept, bytesMax);
  return copy.length <= bytesMax ? (copy.value as Value) : undefined;
}

/** Inherited names cannot be set where somebody has frozen what all objects inherit. */
function trySet(fields: Fields, name: string, value: unknown): boolean {
  try {
    fields[name] = value;
    return true;
  } catch {
    return false;
  }
}

function clone(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(clone);
  const copy: Fields = { ...value };
  for (const name in copy) {
    const part = copy[name];
    if (typeof part === "object" && Object.prototype.hasOwnProperty.call(copy, name)) copy[name] = clone(part);
  }
  return copy;
}
