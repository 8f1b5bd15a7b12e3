/**
 * Compares the `args` of listed children by what they show. That is `isDeepStrictEqual`, except for `Headers` and
 * `URLSearchParams`, whose content that function cannot see on every version of Node.js. A class's getters are never read,
 * because a getter may open a connection, or count requests.
 */
import { isDeepStrictEqual } from "node:util";

const ARGS_DEPTH_MAX = 8;

/**
 * Functions count by identity, or `byCode`, which accepts the new copies that an inline callback makes at each step.
 * Most args are small and plain, and a full comparison of hundreds would take a millisecond.
 */
export function areEqual(one: unknown, other: unknown, byCode = false): boolean {
  try {
    return isPlainCopy(one, other) || compare(one, other, byCode);
  } catch {
    // Args that cannot be read count as different, and hold up no other entry. unstable-args.ts warns of their restarts.
    return false;
  }
}

type Pair = readonly [one: unknown, other: unknown];

/** It keeps a list of its own, because args that were parsed from an upload may be deeper than the call stack. */
function compare(one: unknown, other: unknown, byCode: boolean): boolean {
  const met = new Map<unknown, Set<unknown>>();
  const pending: Pair[] = [[one, other]];
  for (let pair = pending.pop(); pair !== undefined; pair = pending.pop()) {
    const outcome = compareLevel(pair, byCode, met);
    if (outcome === false) return false;
    if (outcome !== true) for (const inner of outcome) pending.push(inner);
  }
  return true;
}

/** Returns the verdict, or the pairs on which it depends. `met` has the pairs that were opened, so that a cycle ends. */
function compareLevel([one, other]: Pair, byCode: boolean, met: Map<unknown, Set<unknown>>): boolean | readonly Pair[] {
  if (Object.is(one, other) || met.get(one)?.has(other) === true) return true;
  if (typeof one === "function" && typeof other === "function") return byCode && String(one) === String(other);
  const [ones, others] = [partsOf(one), partsOf(other)];
  if (ones === null || others === null) return isDeepStrictEqual(one, other);
  met.set(one, (met.get(one) ?? new Set()).add(other));
  if (ones.size !== others.size || Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  const keys = [...ones.keys()];
  return keys.every((key) => others.has(key)) && keys.map((key) => [ones.get(key), others.get(key)]);
}

/** The fields of an object, or the items of a collection. Null for a value that is compared as a whole. */
function partsOf(value: unknown): ReadonlyMap<unknown, unknown> | null {
  if (Array.isArray(value)) return isPlainArray(value) ? new Map(value.entries()) : null;
  if (value instanceof Map) return isSimpleMap(value) ? value : null;
  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const isCollection = (tag === "Headers" || tag === "URLSearchParams") && Symbol.iterator in (value as object);
  if (isCollection) return new Map([...(value as Iterable<unknown>)].entries());
  const fields: Record<PropertyKey, unknown> | null = tag === "Object" ? { ...(value as object) } : null;
  return fields && new Map(Reflect.ownKeys(fields).map((key) => [key, fields[key]]));
}

/** Whether it has no fields of its own, and no objects as keys. */
function isSimpleMap(map: ReadonlyMap<unknown, unknown>): boolean {
  return Reflect.ownKeys(map).length === 0 && ![...map.keys()].some((key) => typeof key === "object");
}

interface Difference {
  /** For example `args.onWeight`. */
  readonly field: string;
  readonly values: readonly unknown[];
}

export function differences(one: unknown, other: unknown, field = "args", depth = 0): readonly Difference[] {
  if (areEqual(one, other)) return [];
  const [ones, others] = [readablePartsOf(one), readablePartsOf(other)];
  if (ones === null || others === null || depth === ARGS_DEPTH_MAX) return [{ field, values: [one, other] }];
  const keys = [...new Set([...ones.keys(), ...others.keys()])];
  return keys.flatMap((key) => differences(ones.get(key), others.get(key), `${field}.${String(key)}`, depth + 1));
}

function readablePartsOf(value: unknown): ReadonlyMap<unknown, unknown> | null {
  try {
    return partsOf(value);
  } catch {
    return null;
  }
}

/** Whether two entries of a list are equal as plain data, in which everything else counts by identity. */
export function isEntryCopy(one: unknown, other: unknown): boolean {
  try {
    return one === other || haveEqualFields(one, other, isPlainCopy);
  } catch {
    // A getter has thrown.
    return false;
  }
}

/** Flat objects are not searched for symbols, which would take longer than all the rest. */
function isPlainCopy(one: unknown, other: unknown): boolean {
  return one === other || haveEqualFields(one, other, isIdentical) || isDeepCopy(one, other, 0);
}

function isIdentical(one: unknown, other: unknown): boolean {
  return one === other;
}

function isDeepCopy(one: unknown, other: unknown, depth: number): boolean {
  if (Object.is(one, other)) return true;
  if (depth === ARGS_DEPTH_MAX) return false;
  const isCopied = (part: unknown, otherPart: unknown): boolean => isDeepCopy(part, otherPart, depth + 1);
  if (isPlainArray(one) && isPlainArray(other))
    return one.length === other.length && one.every((item, at) => isCopied(item, other[at]));
  return haveEqualFields(one, other, isCopied) && !hasSymbols(one) && !hasSymbols(other);
}

/** False unless both are plain objects. */
function haveEqualFields(one: unknown, other: unknown, isEqual: (one: unknown, other: unknown) => boolean): boolean {
  if (!isPlain(one) || !isPlain(other)) return false;
  const keys = Object.keys(one);
  return (
    keys.length === Object.keys(other).length && keys.every((key) => key in other && isEqual(one[key], other[key]))
  );
}

/** Whether it is an array of no subclass, without holes or further fields. */
function isPlainArray(value: unknown): value is readonly unknown[] {
  if (!Array.isArray(value) || Object.getPrototypeOf(value) !== Array.prototype) return false;
  // `Object.keys` would make a string for each index.
  return Object.values(value).length === value.length && !hasSymbols(value);
}

function hasSymbols(value: unknown): boolean {
  return Object.getOwnPropertySymbols(value).length > 0;
}

export function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
