/** msgpackr, set up for standard MessagePack without its own extensions. */
import { Packr, Unpackr } from "msgpackr";
import { survey } from "./well-formed.js";
import { unpackWithWholeTexts } from "./whole-texts.js";

/** Without `useToJSON: false` it would call the property `toJSON` of data that also has a property `constructor`, or no prototype. */
export const packr = new Packr({ useRecords: false, mapsAsObjects: true, useToJSON: false });

/**
 * Other languages write large integers with 64 bits, which must not become bigints. Maps become `Map`s, because an
 * element that a later version adds may have keys that an object cannot hold.
 */
const frameUnpackr = new Unpackr({ useRecords: false, mapsAsObjects: false, int64AsType: "number" });

/**
 * Most arrays, maps and byte strings of one frame: four times what the fullest frame has. An empty map takes one byte on
 * the wire and about two hundred in memory, and msgpackr also builds the elements that the codec then ignores.
 */
export const FRAME_OBJECTS_MAX = 16_384;

/** Unpacks a frame or a part of one. Returns undefined, before anything is built, if the bytes fail the structural check. */
export function unpackChecked(bytes: Uint8Array): unknown {
  const { end, objects, hasByteOrderMark } = survey(bytes, 0, { allowTimestamps: false });
  if (end !== bytes.length || objects > FRAME_OBJECTS_MAX) return undefined;
  if (hasByteOrderMark) return unpackWithWholeTexts(bytes, frameUnpackr, (entries) => new Map(entries));
  // msgpackr adds a property to its source, and returns binary values of the source's class.
  return frameUnpackr.unpack(plainView(bytes));
}

/** Returns the same memory as a plain `Uint8Array` of this realm. */
export function plainView(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
