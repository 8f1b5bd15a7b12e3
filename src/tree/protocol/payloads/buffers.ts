/**
 * The MessagePack extension that keeps a `Buffer` apart from plain bytes: an ext 32 of type 1, with the bytes as its data.
 * Without it, a `Buffer` would arrive as a `Uint8Array`, whose `toString("base64")` gives "104,105".
 */
export const BUFFER_FORMAT = 0xc9;
export const BUFFER_TYPE = 1;

const BIN_32 = 0xc6;
/** The format and the length come before the type. */
const TYPE_OFFSET = 5;

/** Returns the payload with plain bytes in place of its `Buffer`s, which begin at these rising offsets. */
export function withPlainBytesAt(payload: Uint8Array, offsets: readonly number[]): Uint8Array {
  if (offsets.length === 0) return payload;
  const plain = new Uint8Array(payload.length - offsets.length);
  let from = 0;
  for (const [removed, offset] of offsets.entries()) {
    plain.set(payload.subarray(from, offset + TYPE_OFFSET), from - removed);
    plain[offset - removed] = BIN_32;
    from = offset + TYPE_OFFSET + 1;
  }
  plain.set(payload.subarray(from), from - offsets.length);
  return plain;
}
