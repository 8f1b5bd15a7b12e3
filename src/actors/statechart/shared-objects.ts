/**
 * Keeps an object that a context holds twice as one object. The codec writes it twice, so after a load
 * `items.includes(selected)` would be false, and a change through one reference would miss the other.
 *
 * Each machine's context is searched by itself.
 */
import { isDeepStrictEqual } from "node:util";
import { propertyOf } from "../../base/mishaps.js";
import { isPlainPrototype } from "../../base/realms.js";

type Path = readonly string[];
type Fields = Record<string, unknown>;

/** For each repetition: its path from the snapshot, and the path of the first occurrence. */
export type SharedObjects = readonly (readonly [repeat: Path, first: Path])[];

/** The part of a stored snapshot that leads to contexts. */
interface Stored {
  readonly context?: unknown;
  readonly children?: Readonly<Record<string, { readonly snapshot?: Stored } | undefined>>;
}

interface Place {
  readonly key: string;
  readonly holder: Place | null;
}

/** The snapshot must have been encoded, which proves that it is finite. */
export function findSharedObjects(root: Stored): SharedObjects {
  const found: [Path, Path][] = [];
  searchMachine(root, null, found);
  return found;
}

/** Changes the snapshot in place. A pair stays apart if a migration has removed one of the two, or made them differ. */
export function restoreSharedObjects(root: object, shared: SharedObjects, { isMigrated = false } = {}): void {
  const at = (path: Path): unknown => path.reduce<unknown>((holder, key) => propertyOf(holder, key), root);
  for (const [repeat, first] of shared) {
    const original = at(first);
    if (isMigrated && !(isObject(original) && isDeepStrictEqual(original, at(repeat)))) continue;
    Reflect.set(at(repeat.slice(0, -1)) as object, repeat.at(-1) as string, original);
  }
}

function searchMachine({ context, children }: Stored, holder: Place | null, found: [Path, Path][]): void {
  if (isObject(context) && hasRepeat(context, new Set())) search(context, { key: "context", holder }, new Map(), found);
  for (const id in children) {
    const snapshot = children[id]?.snapshot;
    const place = { key: "snapshot", holder: { key: id, holder: { key: "children", holder } } };
    if (isObject(snapshot)) searchMachine(snapshot, place, found);
  }
}

/** Most contexts have no repetition, and this walk keeps no places. */
function hasRepeat(value: object, seen: Set<object>): boolean {
  const { size } = seen;
  if (seen.add(value).size === size) return true;
  if (Array.isArray(value)) return value.some((part) => isObject(part) && hasRepeat(part, seen));
  if (ArrayBuffer.isView(value)) return false;
  for (const key in value) {
    const part = (value as Fields)[key];
    if (isObject(part) && hasRepeat(part, seen)) return true;
  }
  return false;
}

function search(value: object, place: Place, places: Map<object, Place>, found: [Path, Path][]): void {
  const first = places.get(value);
  if (first !== undefined) return void found.push([pathOf(place), pathOf(first)]);
  places.set(value, place);
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) {
      const part: unknown = value[at];
      if (isObject(part)) search(part, { key: String(at), holder: place }, places, found);
    }
  } else if (isPlainPrototype(Object.getPrototypeOf(value))) {
    for (const key of Object.keys(value)) {
      const part = (value as Fields)[key];
      if (isObject(part)) search(part, { key, holder: place }, places, found);
    }
  }
}

function pathOf({ key, holder }: Place): Path {
  return holder === null ? [key] : [...pathOf(holder), key];
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
