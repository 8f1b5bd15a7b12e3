/**
 * Estimates the memory that a value keeps alive, for bounds on values that are kept as they are. The encoded size is no
 * measure of that: a pair of numbers takes 3 bytes encoded, and 64 or more in memory.
 *
 * It runs no getter and no trap of a proxy. It cannot see what a closure or a private field holds, nor the longer string
 * from which a string was cut.
 */
import { types } from "node:util";
import { isPlainPrototype } from "./realms.js";
import { isSparse } from "./sparse-arrays.js";

const SLOT_BYTES = 8;
const PRIMITIVE_BYTES = 16;
const OBJECT_BYTES = 48;
/** Of an entry in a map or a set, or a field of an object. */
const ENTRY_BYTES = 32;
const BUFFER_BYTES = 192;
const ESTIMATE_DEPTH_MAX = 100;
/** How deep the fields of a class instance are followed. A client or an actor leads to everything in the process. */
const INSTANCE_DEPTH_MAX = 3;

interface HeldOptions {
  /** A value that is alive anyway. The parts that it has in the same places are not counted, nor visited. */
  readonly beside?: unknown;
  /** The count stops soon after it has passed this. */
  readonly bytesMax?: number;
}

/** Returns about how many bytes of memory the value keeps alive. */
export function heldBytes(value: unknown, { beside, bytesMax = Infinity }: HeldOptions = {}): number {
  const count = new ByteCount(bytesMax);
  try {
    count.add(value, beside, ESTIMATE_DEPTH_MAX);
    return count.bytes;
  } catch {
    // A subclass of a collection may throw.
    return Infinity;
  }
}

class ByteCount {
  bytes = 0;
  readonly #bytesMax: number;
  /** Null until a second object is met. */
  #seen: Set<object> | null = null;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Equal strings may be two copies, so each string counts. */
  add(value: unknown, beside: unknown, levels: number): void {
    if (typeof value === "string") this.bytes += PRIMITIVE_BYTES + value.length;
    else if (value === beside || value === null) return;
    else if (typeof value !== "object") this.bytes += PRIMITIVE_BYTES;
    else if (!this.#isOver && (levels === ESTIMATE_DEPTH_MAX || this.#isNew(value)))
      this.#addObject(value, beside, levels);
  }

  get #isOver(): boolean {
    return this.bytes > this.#bytesMax;
  }

  #isNew(value: object): boolean {
    const seen = (this.#seen ??= new Set());
    const { size } = seen;
    return seen.add(value).size > size;
  }

  #addObject(value: object, beside: unknown, levels: number): void {
    this.bytes += OBJECT_BYTES;
    if (types.isProxy(value)) return;
    const other = typeof beside === "object" && beside !== null && !types.isProxy(beside) ? beside : null;
    if (ArrayBuffer.isView(value)) return this.#addView(value, other);
    if (levels === 0) return;
    if (Array.isArray(value)) return this.#addItems(value, Array.isArray(other) ? other : [], levels - 1);
    if (isPlainPrototype(Object.getPrototypeOf(value))) return this.#addFields(value, other, levels - 1);
    this.#addInstance(value, other, levels - 1);
  }

  /** A view keeps its whole buffer alive. */
  #addView({ buffer }: ArrayBufferView, other: object | null): void {
    const isShared = ArrayBuffer.isView(other) && other.buffer === buffer;
    if (!isShared && this.#isNew(buffer)) this.bytes += BUFFER_BYTES + buffer.byteLength;
  }

  #addInstance(value: object, other: object | null, levels: number): void {
    if (types.isAnyArrayBuffer(value)) this.bytes += value.byteLength;
    else if (value instanceof Blob) this.bytes += value.size;
    else if (types.isMap(value)) this.#addEntries(value, types.isMap(other) ? other : null, levels);
    else if (types.isSet(value)) this.#addMembers(value, types.isSet(other) ? other : null, levels);
    else this.#addFields(value, other, Math.min(levels, INSTANCE_DEPTH_MAX));
  }

  /** An item that was added or removed at the front has moved all others by the same distance. */
  #addItems(items: readonly unknown[], others: readonly unknown[], levels: number): void {
    if (isSparse(items)) return this.#addFields(items, others, levels);
    this.bytes += SLOT_BYTES * items.length;
    if (this.#isOver) return;
    const middle = items.length >> 1;
    const moved = others.length > 2 * items.length + 1 ? -1 : others.indexOf(items[middle]);
    const distance = moved === -1 ? 0 : moved - middle;
    for (let at = 0; at < items.length && !this.#isOver; at++) {
      const item = items[at];
      const isFree = typeof item === "object" ? item === others[at + distance] : typeof item === "number";
      if (!isFree) this.add(item, others[at], levels);
    }
  }

  #addFields(fields: object, others: object | null, levels: number): void {
    for (const name of Object.keys(fields)) {
      if (this.#isOver) return;
      const value = storedIn(fields, name);
      this.bytes += ENTRY_BYTES;
      this.add(value, typeof value === "object" && others !== null ? storedIn(others, name) : undefined, levels);
    }
  }

  #addEntries(entries: ReadonlyMap<unknown, unknown>, others: typeof entries | null, levels: number): void {
    this.bytes += ENTRY_BYTES * entries.size;
    for (const [key, value] of entries) {
      if (this.#isOver) return;
      if (others?.has(key) !== true) this.add(key, undefined, levels);
      this.add(value, others?.get(key), levels);
    }
  }

  #addMembers(members: ReadonlySet<unknown>, others: typeof members | null, levels: number): void {
    this.bytes += ENTRY_BYTES * members.size;
    for (const member of members) {
      if (this.#isOver) return;
      if (others?.has(member) !== true) this.add(member, undefined, levels);
    }
  }
}

/** Undefined for a getter. */
function storedIn(fields: object, name: string): unknown {
  return Object.getOwnPropertyDescriptor(fields, name)?.value;
}
