/**
 * Checks the `data` and `args` of a thread or process against the channel that carries them. Neither channel rejects all
 * that it cannot carry: a `KeyObject` or `Blob` reaches a process as `{}`, and on Node.js 20 a `URL` does so in a thread.
 *
 * An instance of a user's class arrives as a plain object with its fields, as in any structured clone. An _opaque_ object
 * has its content elsewhere, so it must arrive as an object of its own kind.
 */
import { types } from "node:util";
import { deserialize, serialize } from "node:v8";
import { InvalidOptionError } from "../base/errors.js";
import { isPlainPrototype } from "../base/realms.js";

export interface Channel {
  readonly receiver: string;
  /** Returns what arrives of a value. @throws if the channel cannot carry it */
  copy(value: unknown): unknown;
}

export const TO_THREAD: Channel = { receiver: "a worker thread", copy: (value) => structuredClone(value) };

/** The "advanced" serialization of `fork` is this one, except that it spreads a host object where this one throws. */
export const TO_PROCESS: Channel = {
  receiver: "a child process",
  copy: (value) => deserialize(serialize(value)) as unknown,
};

/** The receiver's stack must be able to read the value, and nobody could tell why it failed to. */
const CHILD_DEPTH_MAX = 1_000;
const NAME_LENGTH_MAX = 200;

type Part = readonly [step: string, value: unknown];

/** Returns a copy of the value as it will arrive. @throws InvalidOptionError that names the field that would not arrive whole */
export function copyForChild(option: string, value: unknown, channel: Channel): unknown {
  const seen = new Set<unknown>();
  const reject = (field: string, problem: string): InvalidOptionError =>
    new InvalidOptionError(
      option,
      undefined,
      `a value that can be sent to ${channel.receiver}`,
      `but ${field} ${problem}`,
    );
  const check = (part: unknown, field: string, depth: number): void => {
    if (typeof part === "function" || typeof part === "symbol") throw reject(field, `is a ${typeof part}`);
    if (typeof part !== "object" || part === null || seen.has(part)) return;
    if (depth > CHILD_DEPTH_MAX) throw reject(option, `is nested deeper than ${CHILD_DEPTH_MAX} levels`);
    if (types.isProxy(part)) throw reject(field, "is a Proxy");
    seen.add(part);
    const parts = partsOf(part);
    if (parts === null && !arrivesWhole(part, channel)) throw reject(field, `is an instance of ${classNameOf(part)}`);
    for (const [step, inner] of parts ?? []) check(inner, field + step, depth + 1);
  };
  check(value, option, 0);
  try {
    return channel.copy(value);
  } catch {
    throw reject(option, "holds an object that cannot be cloned");
  }
}

/** Returns the values that the channel sends with the object, or null for an opaque one. */
function partsOf(value: object): readonly Part[] | null {
  if (Array.isArray(value)) return Object.entries(value).map(([index, item]) => [`[${index}]`, item]);
  // A key is the user's data, so an entry is named by its position.
  if (types.isMap(value) || types.isSet(value)) return [...value].map((entry, index) => [`[${index}]`, entry]);
  if (ArrayBuffer.isView(value)) return [];
  if (types.isNativeError(value) && tagOf(value) === "Error") return [[".cause", value.cause]];
  if (isOpaque(value)) return null;
  return Object.entries(value).map(([name, field]) => [`.${name.slice(0, NAME_LENGTH_MAX)}`, field]);
}

/** Node's own classes keep their content in private fields, or in objects under symbols. */
function isOpaque(value: object): boolean {
  if (isPlainPrototype(Object.getPrototypeOf(value) as object | null)) return false;
  const holdsObject = (key: symbol): boolean => Reflect.get(value, key) instanceof Object;
  return Object.keys(value).length === 0 || Object.getOwnPropertySymbols(value).some(holdsObject);
}

function arrivesWhole(value: object, channel: Channel): boolean {
  try {
    const copy = channel.copy(value) as object;
    return tagOf(copy) === tagOf(value) && !isPlainPrototype(Object.getPrototypeOf(copy) as object | null);
  } catch {
    return false;
  }
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function classNameOf(value: object): string {
  const tag = tagOf(value);
  return tag === "Object" ? value.constructor?.name || "a class" : tag;
}
