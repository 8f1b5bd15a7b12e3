/**
 * Bytes to payloads: checked and built in one walk. A payload with a key that an object cannot take, well-formed or not, is
 * left to a check and a decoder for everything.
 *
 * Fast because: names of properties come again and again, and are recognized by their bytes (decision 28).
 */
import { asBuffer } from "../../../../machines/state/buffer-marks.js";
import { BUFFER_FORMAT } from "./buffers.js";
import { packr } from "../msgpack.js";
import { type Name, Reader, UNREADABLE } from "../reader.js";
import { DEPTH_MAX } from "../well-formed.js";

const reader = new Reader();

/** Names of properties that were met, each where its bytes lead. */
const names: (Name | undefined)[] = Array.from({ length: 1_024 });

type Fields = Record<string, unknown>;

/** @throws UNREADABLE if it is no payload, or one with other types */
export function decodeValue(bytes: Uint8Array): unknown {
  reader.open(bytes);
  try {
    const value = read(1);
    if (!reader.isAtEnd) throw UNREADABLE;
    return value;
  } finally {
    reader.close();
  }
}

function read(depth: number): unknown {
  const type = reader.peek();
  if (type <= 0x7f || type >= 0xe0) return reader.number();
  if (type <= 0x8f) return readMap(depth);
  if (type <= 0x9f) return readList(depth);
  if (type <= 0xbf) return reader.fixText(type & 0x1f);
  return readLong(type, depth);
}

function readLong(type: number, depth: number): unknown {
  switch (type) {
    case 0xc0:
      reader.nil();
      return null;
    case 0xc2:
    case 0xc3:
      return reader.bool();
    case 0xc4:
    case 0xc5:
    case 0xc6:
      // A copy: the message is not the user's.
      return new Uint8Array(reader.bin());
    case 0xd9:
    case 0xda:
    case 0xdb:
      return reader.text(Infinity);
    case 0xdc:
    case 0xdd:
      return readList(depth);
    case 0xde:
    case 0xdf:
      return readMap(depth);
    case BUFFER_FORMAT:
      return asBuffer(new Uint8Array(reader.buffer()));
    case 0xc7:
    case 0xcf:
    case 0xd3:
    case 0xd6:
    case 0xd7:
      // Dates and bigints
      return packr.unpack(reader.skip());
    default:
      return reader.number();
  }
}

function readList(depth: number): unknown[] {
  if (depth > DEPTH_MAX) throw UNREADABLE;
  const length = reader.list();
  const values: unknown[] = [];
  for (let i = 0; i < length; i++) values.push(read(depth + 1));
  return values;
}

function readMap(depth: number): Fields {
  if (depth > DEPTH_MAX) throw UNREADABLE;
  const entries = reader.map();
  const fields: Fields = {};
  for (let i = 0; i < entries; i++) {
    const name = reader.name(names);
    if (name === "__proto__") throw UNREADABLE;
    fields[name] = read(depth + 1);
  }
  return fields;
}
