/**
 * Keeps a step's context and event as they were before it. A step may change them in place and then throw, and a crash
 * report with the changed data would describe another step.
 *
 * It keeps the _parts_ of each object, the outer objects first, until `PARTS_MAX` is used up. Of a list beyond that, it
 * keeps only the length.
 */
import { types } from "node:util";
import { isBytes, isPlainPrototype } from "../../base/realms.js";
import { storedValueOf } from "../stored-value.js";

/** How one class of objects is taken apart and put together. */
interface Kind<Value extends object> {
  sizeOf(value: Value): number;
  partsOf(value: Value): unknown[];
  rebuild(parts: unknown[], changed: Value): object;
}

interface Kept {
  readonly kind: Kind<object>;
  readonly size: number;
  /** Null for an object that was too large. */
  readonly parts: unknown[] | null;
}

/** It is paid at every step, so it bounds their time. */
const PARTS_MAX = 2_000;

/** Listing the fields of such a record at every step would take too long. */
const largeRecords = new WeakSet<object>();

const RECORD: Kind<object> = {
  sizeOf: (record) => Object.keys(record).length,
  partsOf: namesAndValuesOf,
  rebuild: (parts, changed) =>
    Object.setPrototypeOf(Object.fromEntries(pairsOf(parts)), Object.getPrototypeOf(changed) as object) as object,
};
const BYTES: Kind<Uint8Array> = {
  sizeOf: ({ length }) => length,
  partsOf: (bytes) => [...bytes],
  rebuild: (parts, changed) => (Buffer.isBuffer(changed) ? Buffer : Uint8Array).from(parts as number[]),
};
const ARRAY: Kind<unknown[]> = {
  sizeOf: ({ length }) => length,
  partsOf: (items) => [...items],
  rebuild: (parts) => parts,
};
const MAP: Kind<Map<unknown, unknown>> = {
  sizeOf: ({ size }) => size,
  partsOf: (map) => [...map].flat(),
  rebuild: (parts) => new Map(pairsOf(parts)),
};
const SET: Kind<Set<unknown>> = {
  sizeOf: ({ size }) => size,
  partsOf: (set) => [...set],
  rebuild: (parts) => new Set(parts),
};
const DATE: Kind<Date> = {
  sizeOf: () => 1,
  partsOf: (date) => [date.getTime()],
  rebuild: ([ms]) => new Date(ms as number),
};
const ADDRESS: Kind<URL> = {
  sizeOf: () => 1,
  partsOf: ({ href }) => [href],
  rebuild: ([href]) => new URL(href as string),
};
const PATTERN: Kind<RegExp> = {
  sizeOf: () => 1,
  partsOf: ({ lastIndex }) => [lastIndex],
  rebuild: ([lastIndex], changed) => Object.assign(new RegExp(changed), { lastIndex }),
};

export class OriginalData {
  readonly #kept = new Map<object, Kept>();
  #partsLeft = PARTS_MAX;

  constructor(roots: readonly unknown[]) {
    const pending = [...roots];
    try {
      for (const value of pending) {
        if (typeof value === "object" && value !== null && !this.#kept.has(value)) pending.push(...this.#keep(value));
      }
    } catch {
      // An object may have a built-in prototype without being of that class. The step must not fail for it.
    }
  }

  /** Returns the object as it was, with the same parts. Each of those may need this call too. */
  of(value: object): object {
    const kept = this.#kept.get(value);
    return kept?.parts && hasChanged(value, kept) ? kept.kind.rebuild([...kept.parts], value) : value;
  }

  get hasChanged(): boolean {
    return [...this.#kept].some(([value, kept]) => hasChanged(value, kept));
  }

  /** Whether an object whose parts it lacks has changed its size. */
  get hasLostChange(): boolean {
    return [...this.#kept].some(([value, kept]) => kept.parts === null && hasChanged(value, kept));
  }

  /** Returns the parts that it has kept. */
  #keep(value: object): readonly unknown[] {
    const kind = kindOf(value);
    if (kind === null || (kind === RECORD && (this.#partsLeft <= 0 || largeRecords.has(value)))) return [];
    const size = kind.sizeOf(value);
    const parts = size <= this.#partsLeft ? kind.partsOf(value) : null;
    if (kind === RECORD && size > PARTS_MAX) largeRecords.add(value);
    else if (kind === RECORD || parts !== null) this.#partsLeft -= size;
    this.#kept.set(value, { kind, size, parts });
    return parts ?? [];
  }
}

/** Null for a proxy, and for an instance of any other class. */
function kindOf(value: object): Kind<object> | null {
  if (types.isProxy(value)) return null;
  if (Array.isArray(value)) return ARRAY;
  if (isPlainPrototype(Object.getPrototypeOf(value) as object | null)) return RECORD;
  if (types.isMap(value)) return MAP;
  if (types.isSet(value)) return SET;
  if (types.isDate(value)) return DATE;
  if (types.isRegExp(value)) return PATTERN;
  if (isBytes(value)) return BYTES;
  return value instanceof URL ? ADDRESS : null;
}

function hasChanged(value: object, { kind, size, parts }: Kept): boolean {
  if (kind.sizeOf(value) !== size) return true;
  return parts !== null && kind.partsOf(value).some((part, place) => !Object.is(part, parts[place]));
}

function namesAndValuesOf(record: object): unknown[] {
  const parts: unknown[] = [];
  for (const name of Object.keys(record)) parts.push(name, storedValueOf(record, name));
  return parts;
}

function pairsOf(parts: readonly unknown[]): [string, unknown][] {
  return Array.from({ length: parts.length / 2 }, (_, pair) => [parts[2 * pair] as string, parts[2 * pair + 1]]);
}
