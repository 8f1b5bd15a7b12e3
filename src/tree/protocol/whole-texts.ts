/**
 * Unpacks a value with a long text that begins with a byte order mark. Without its optional native part, as in a bundle,
 * msgpackr reads long texts with a default `TextDecoder`, which drops that character. So our reader reads the texts and
 * the collections around them, and msgpackr only the other values.
 */
import type { Unpackr } from "msgpackr";
import { Reader } from "./reader.js";

export type Entries = readonly (readonly [key: unknown, value: unknown])[];

/** The bytes must have passed `survey`, which bounds their depth. `toMap` makes a map as the `unpackr` would. */
export function unpackWithWholeTexts(
  bytes: Uint8Array,
  unpackr: Unpackr,
  toMap: (entries: Entries) => object,
): unknown {
  const reader = new Reader();
  const read = (): unknown => {
    const type = reader.peek();
    if (isText(type)) return reader.text(Infinity);
    if (isList(type)) return Array.from({ length: reader.list() }, read);
    if (isMap(type)) return toMap(Array.from({ length: reader.map() }, () => [read(), read()] as const));
    return unpackr.unpack(reader.skip());
  };
  reader.open(bytes);
  return read();
}

/** Makes an object as msgpackr's `mapsAsObjects` does. @throws TypeError for a key that is an object */
export function toRecord(entries: Entries): object {
  return Object.fromEntries(entries.map(([key, value]) => [nameOf(key), value]));
}

function nameOf(key: unknown): string {
  if (typeof key === "object" && key !== null) throw new TypeError("the key of a map is an object");
  return key === "__proto__" ? "__proto_" : String(key);
}

function isText(type: number): boolean {
  return (type >= 0xa0 && type <= 0xbf) || (type >= 0xd9 && type <= 0xdb);
}

function isList(type: number): boolean {
  return (type >= 0x90 && type <= 0x9f) || type === 0xdc || type === 0xdd;
}

function isMap(type: number): boolean {
  return (type >= 0x80 && type <= 0x8f) || type === 0xde || type === 0xdf;
}
