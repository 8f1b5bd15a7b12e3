/** Tells values apart as text, and saves and restores the state that a user's actions keep outside the machines. */
import { types } from "node:util";

/** Each object that a value has reached, with its own parts at that time. */
type Parts = Map<object, readonly unknown[]>;

export interface SavedOutside {
  readonly text: string;
  readonly parts: Parts;
}

export function saveOutside(root: object): SavedOutside {
  const parts: Parts = new Map();
  return { text: textOfValue(root, parts), parts };
}

/** Every object keeps its identity, because the user's code may hold an inner one. */
export function restoreOutside({ parts }: SavedOutside): void {
  restoreParts(parts);
}

/** Saves the objects that a context reaches, apart from actors and the outside state. */
export function saveContext(context: unknown, outside: SavedOutside | null, parts: Parts = new Map()): Parts {
  if (typeof context !== "object" || context === null || "getSnapshot" in context) return parts;
  if (parts.has(context) || outside?.parts.has(context) === true) return parts;
  const own = partsOf(context);
  parts.set(context, own);
  for (const part of own) saveContext(part, outside, parts);
  return parts;
}

/** Returns whether an object had changed. */
export function restoreParts(parts: Parts): boolean {
  let hasChanged = false;
  for (const [target, saved] of parts) {
    const present = partsOf(target);
    if (present.length === saved.length && present.every((part, index) => Object.is(part, saved[index]))) continue;
    setParts(target, saved);
    hasChanged = true;
  }
  return hasChanged;
}

/** All functions count as equal, and so do all actors. */
export function textOfValue(value: unknown, seen: Parts = new Map()): string {
  if (typeof value === "string") return `${value.length}"${value}`;
  if (typeof value === "function") return "f";
  if (typeof value !== "object" || value === null) return String(value);
  if ("getSnapshot" in value) return "actor";
  if (seen.has(value)) return `^${[...seen.keys()].indexOf(value)}`;
  const parts = partsOf(value);
  seen.set(value, parts);
  let text = "(";
  for (const part of parts) text += `${textOfValue(part, seen)},`;
  return `${text})`;
}

/** The items of a collection. The keys and values of a map or an object alternate. */
function partsOf(value: object): readonly unknown[] {
  if (Array.isArray(value)) return [...(value as unknown[])];
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    if (types.isSet(value) || types.isTypedArray(value)) return [...(value as Iterable<unknown>)];
    if (types.isMap(value)) return [...value].flat();
    if (types.isDate(value)) return [value.getTime()];
  }
  const parts: unknown[] = [];
  for (const name of Object.keys(value)) parts.push(name, (value as Record<string, unknown>)[name]);
  return parts;
}

function setParts(target: object, parts: readonly unknown[]): void {
  if (Array.isArray(target)) target.splice(0, Infinity, ...parts);
  else if (types.isDate(target)) target.setTime(parts[0] as number);
  else if (types.isTypedArray(target)) target.set(parts as never);
  else if (types.isSet(target)) {
    target.clear();
    for (const part of parts) target.add(part);
  } else if (types.isMap(target)) {
    target.clear();
    for (let at = 0; at < parts.length; at += 2) target.set(parts[at], parts[at + 1]);
  } else {
    for (const name of Object.keys(target)) Reflect.deleteProperty(target, name);
    for (let at = 0; at < parts.length; at += 2) Reflect.set(target, parts[at] as string, parts[at + 1]);
  }
}
