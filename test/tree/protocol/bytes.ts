/** Bytes as an attacker would send them, and what every receiver does with them. */
import { deepStrictEqual } from "node:assert";
import { UnsupportedPayloadError } from "../../../src/base/errors.js";
import type { Decoded } from "../../../src/tree/protocol/codec.js";
import { readCallFrame } from "../../../src/tree/protocol/fast-path.js";
import { unpackFrame } from "../../../src/tree/protocol/general-path.js";
import { decodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { type Direction, DIRECTIONS } from "./arbitraries.js";

/** Decodes by the general path, and throws if the fast path reads anything else from the bytes. */
export function decodeByBothPaths(bytes: Uint8Array, direction: Direction): Decoded {
  const decoded = unpackFrame(bytes, direction);
  const frame = readCallFrame(bytes, direction);
  if (frame !== null) deepStrictEqual({ kind: "frame", frame }, decoded);
  return decoded;
}

/** Decodes as all receivers would: true unless something was thrown that decoding does not promise. */
export function survives(bytes: Uint8Array): boolean {
  for (const direction of DIRECTIONS) decodeByBothPaths(bytes, direction);
  try {
    decodePayload(bytes, "input");
    return true;
  } catch (error) {
    if (error instanceof UnsupportedPayloadError && error.field === "input") return true;
    throw error;
  }
}

export function concat(...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export function repeat(part: readonly number[], times: number): Uint8Array {
  const bytes = new Uint8Array(part.length * times);
  for (let i = 0; i < times; i++) bytes.set(part, i * part.length);
  return bytes;
}
