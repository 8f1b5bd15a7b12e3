/**
 * Keeps the fields whose value is `undefined`, which the payload codec leaves out. They are listed beside the snapshot,
 * with their positions, because `Object.keys` and `in` show them to the machine.
 */
import { isPlainPrototype } from "../../base/realms.js";

type Path = readonly (string | number)[];
type Fields = Record<string | number, unknown>;

/** For each object with such fields: its path, and the position and name of each field. */
export type UndefinedFields = readonly (readonly [Path, readonly (readonly [number, string])[]])[];

/** The value must have been encoded, which proves that it is finite. */
export function findUndefinedFields(value: object): UndefinedFields {
  const found: UndefinedFields[number][] = [];
  const keys: (string | number)[] = [];
  const visit = (key: string | number, part: unknown): void => {
    if (typeof part !== "object" || part === null) return;
    keys.push(key);
    search(part);
    keys.pop();
  };
  const search = (part: object): void => {
    if (Array.isArray(part)) return part.forEach((item, place) => visit(place, item));
    if (!isPlainPrototype(Object.getPrototypeOf(part))) return;
    const missing: [number, string][] = [];
    Object.keys(part).forEach((name, place) => {
      const field = (part as Fields)[name];
      if (field === undefined) missing.push([place, name]);
      else visit(name, field);
    });
    if (missing.length > 0) found.push([[...keys], missing]);
  };
  search(value);
  return found;
}

/** Puts the fields back into a decoded value. No path may be empty. @throws if a path leads nowhere */
export function restoreUndefinedFields(root: object, fields: UndefinedFields): void {
  for (const [path, missing] of fields) {
    const holder = path.slice(0, -1).reduce(ownField, root as Fields);
    const key = path.at(-1) ?? "";
    const entries = Object.entries(ownField(holder, key));
    const merged: [string, unknown][] = [];
    let taken = 0;
    for (const [place, name] of missing) {
      while (merged.length < place && taken < entries.length) merged.push(entries[taken++] as [string, unknown]);
      merged.push([name, undefined]);
    }
    holder[key] = Object.fromEntries(merged.concat(entries.slice(taken)));
  }
}

function ownField(holder: Fields, key: string | number): Fields {
  if (!Object.hasOwn(holder, key)) throw new Error("the snapshot is damaged");
  return holder[key] as Fields;
}

/** Returns a copy without the fields that are `undefined`. The stored form's own objects must have none. */
export function definedFields<Value extends object>(value: Value): Value {
  const copy: Fields = {};
  for (const name of Object.keys(value)) {
    const field = (value as Fields)[name];
    if (field !== undefined) copy[name] = field;
  }
  return copy as Value;
}
