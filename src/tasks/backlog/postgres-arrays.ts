/** The array arguments of the backlog's statements. */
import { BinaryArray } from "../../base/postgres/binary-array.js";

const TRUE = Uint8Array.of(1);
const FALSE = Uint8Array.of(0);

export function bigints(values: readonly (number | null)[]): Buffer | null {
  return values.reduce((array, value) => array.bigint(value), new BinaryArray("bigint")).take();
}

/** In the binary format, a boolean is one byte. */
export function booleans(values: readonly boolean[]): Buffer | null {
  return values.reduce((array, value) => array.bytea(value ? TRUE : FALSE), new BinaryArray("boolean")).take();
}

export function byteas(values: readonly (Uint8Array | null)[]): Buffer | null {
  return values.reduce((array, value) => array.bytea(value), new BinaryArray("bytea")).take();
}

export function texts(values: readonly (string | null)[]): Buffer | null {
  return values.reduce((array, value) => array.text(value), new BinaryArray("text")).take();
}

export function utf8(text: string): Uint8Array {
  return Buffer.from(text);
}
