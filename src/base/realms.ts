/**
 * What a value is, wherever it was made. Test runners, vm contexts and jsdom have an `Object`, `Date` or `AbortSignal` of
 * their own: `instanceof` knows only those of the realm that asks.
 */
import { types } from "node:util";

/** Of bytes: a Uint8Array, or a class that extends it. */
export const isBytes = types.isUint8Array;

export const isDate = types.isDate;

/** Whether objects with this prototype are plain ones: it is null, or some realm's `Object.prototype`. */
export function isPlainPrototype(prototype: object | null): boolean {
  if (prototype === null || prototype === Object.prototype) return true;
  // Only that one has the methods which all others inherit.
  return Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, "isPrototypeOf");
}

/** Whether it can be asked and listened to like one. */
export function isAbortSignal(value: unknown): value is AbortSignal {
  const candidate = value as Partial<AbortSignal> | null | undefined;
  return typeof candidate?.aborted === "boolean" && typeof candidate.addEventListener === "function";
}
