/** Reads and adds single fields of an encoded payload that is too large to decode as a whole. */
import { encodePayload } from "./payload.js";
import { survey } from "../well-formed.js";

interface MapHeader {
  readonly size: number;
  readonly bytes: number;
}

const PAYLOADS = { allowTimestamps: true };
const FIXMAP = 0x80;
const MAP_16 = 0xde;
const MAP_32 = 0xdf;

/** Counts the values that decoding would create. One byte can become an object, so bytes say little about memory. */
export function countValues(payload: Uint8Array): number {
  return survey(payload, 0, PAYLOADS).values;
}

/** Returns the encoded value of a field, or null if the bytes are no map with that field. */
export function encodedField(map: Uint8Array, name: string): Uint8Array | null {
  const header = headerOf(map);
  if (header === null) return null;
  const wanted = encodePayload(name, "name");
  for (let index = 0, at = header.bytes; index < header.size; index++) {
    const keyEnd = survey(map, at, PAYLOADS).end;
    const valueEnd = keyEnd === -1 ? -1 : survey(map, keyEnd, PAYLOADS).end;
    if (valueEnd === -1) return null;
    if (Buffer.compare(map.subarray(at, keyEnd), wanted) === 0) return map.subarray(keyEnd, valueEnd);
    at = valueEnd;
  }
  return null;
}

/** Returns a copy with a field that the map lacks. Bytes that are no map are returned as they are. */
export function withField(map: Uint8Array, name: string, value: unknown): Uint8Array {
  const header = headerOf(map);
  if (header === null) return map;
  const head = Buffer.alloc(5, MAP_32);
  head.writeUInt32BE(header.size + 1, 1);
  const field = [encodePayload(name, "name"), encodePayload(value, name)];
  return new Uint8Array(Buffer.concat([head, map.subarray(header.bytes), ...field]));
}

function headerOf(map: Uint8Array): MapHeader | null {
  const [type = 0] = map;
  const view = new DataView(map.buffer, map.byteOffset, map.length);
  if ((type & 0xf0) === FIXMAP) return { size: type & 0x0f, bytes: 1 };
  if (type === MAP_16 && map.length >= 3) return { size: view.getUint16(1), bytes: 3 };
  return type === MAP_32 && map.length >= 5 ? { size: view.getUint32(1), bytes: 5 } : null;
}
