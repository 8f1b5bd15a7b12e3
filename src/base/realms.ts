/**
 * What a value is, wherever it was made. Test runners, vm contexts and jsdom have an `Object`, `Date` or `AbortSignal` of
 * their own: `instanceof` knows only those of the realm that asks.
 */
import { types } from "node:util";

/** Of bytes: a Uint8Array, or a class that extends it. */
export const isBytes = types.isUint8Array;

export const isDate = types.isDate;

/**
 * Whether objects with this prototype are plain ones. It is null, some realm's `Object.prototype`, or an empty object
 * that inherits nothing, as for Fastify's queries and parameters. The prototype of a class has at least `constructor`.
 */
export function isPlainPrototype(prototype: object | null): boolean {
  if (prototype === null || prototype === Object.prototype) return true;
  if (Object.getPrototypeOf(prototype) !== null) return false;
  return Object.hasOwn(prototype, "isPrototypeOf") || Reflect.ownKeys(prototype).length === 0;
}

/** Whether it can be asked and listened to like one. */
export function isAbortSignal(value: unknown): value is AbortSignal {
  const candidate = value as Partial<AbortSignal> | null | undefined;
  return typeof candidate?.aborted === "boolean" && typeof candidate.addEventListener === "function";
}
