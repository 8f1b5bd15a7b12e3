/**
 * Converts the contexts and events of a crash report to JSON. Names stay names, so that the option `hide` finds them.
 *
 * CDE1. Nothing is lost without a trace: a value is exact, is marked as missing or omitted, or looks hidden.
 * CDE2. A report hides what the log hides. Of an error it has the name, message and plain fields, and of an actor the id.
 * CDE3. A field of a context or an event that does not fit is left out, and the other fields stay.
 * CDE4. No getter of a record runs, because it may load data or have other effects.
 */
import { types } from "node:util";
import { propertyOf, shortened } from "../../base/mishaps.js";
import { isBytes, isDate, isPlainPrototype } from "../../base/realms.js";
import { isSecretName, redactSecrets } from "../../base/secrets.js";
import type { OriginalData } from "../steps/original-data.js";
import { isActorRef, isError } from "../plain-context.js";
import { GETTER, storedValueOf } from "../stored-value.js";
import { ERROR_CLASSES, looksHidden, type Mark, MARKER, placeBelow } from "./crash-report.js";

/** A level of values takes up to four levels of JSON. */
const VALUE_LEVELS_MAX = 45;
/** What a value is charged besides its text: a number's digits and the punctuation. */
const VALUE_LENGTH = 4;
const MARKER_LENGTH = 30;
/** Fields that turn out too large may cost this many times the allowed length in all. */
const EFFORT_FACTOR = 10;
const ERROR_FIELDS_MAX = 20;
const ERROR_FIELD_LENGTH_MAX = 200;
const TOO_LARGE = Symbol("too large");

type Entry = readonly [name: string, value: unknown];

export function markerOf(...mark: Mark): object {
  return { [MARKER]: mark };
}

/** One encoder keeps objects shared between all values that it encodes. */
export class DataEncoder {
  /** Where each object was met first, in that order. */
  readonly #places = new Map<object, string>();
  #lengthLeft: number;
  #effortLeft: number;
  readonly #original: OriginalData | undefined;

  /** With `original`, it encodes the data as it was before the step. */
  constructor(lengthMax: number, original?: OriginalData) {
    this.#original = original;
    this.#lengthLeft = lengthMax;
    this.#effortLeft = EFFORT_FACTOR * lengthMax;
  }

  /** Encodes a context or an event. It never throws. */
  encode(place: string, value: unknown): unknown {
    return this.#orLeftOut(value, () => this.#value(value, place, 0));
  }

  /** CDE3 */
  #orLeftOut(value: unknown, encode: () => unknown): unknown {
    const lengthLeft = this.#lengthLeft;
    const placeCount = this.#places.size;
    try {
      return encode();
    } catch (thrown) {
      this.#lengthLeft = lengthLeft - MARKER_LENGTH;
      for (const added of [...this.#places.keys()].slice(placeCount)) this.#places.delete(added);
      // A proxy can throw anything.
      const why = thrown === TOO_LARGE ? "too large" : "unreadable";
      return typeof value === "object" && value !== null ? markerOf("missing", why, {}) : markerOf("omitted", why);
    }
  }

  #charge(length: number): void {
    this.#lengthLeft -= length;
    if (this.#lengthLeft < 0) throw TOO_LARGE;
    this.#effortLeft -= length;
    if (this.#effortLeft < 0) throw TOO_LARGE;
  }

  #marked(...mark: Mark): object {
    this.#charge(MARKER_LENGTH);
    return markerOf(...mark);
  }

  #value(value: unknown, place: string, depth: number): unknown {
    this.#charge(VALUE_LENGTH);
    if (depth > VALUE_LEVELS_MAX) throw TOO_LARGE;
    if (value === GETTER) throw GETTER; // CDE4
    switch (typeof value) {
      case "string":
        return this.#string(value);
      case "number":
        return this.#number(value);
      case "boolean":
        return value;
      case "bigint":
        return this.#marked("bigint", this.#text(String(value)));
      case "undefined":
        return this.#marked("undefined");
      case "symbol":
        return this.#marked("omitted", "symbol");
      default:
        return value === null ? null : this.#shared(value as object, place, depth);
    }
  }

  #number(value: number): unknown {
    const text = Object.is(value, -0) ? "-0" : String(value);
    this.#charge(text.length);
    return Number.isFinite(value) && text !== "-0" ? value : this.#marked("number", text);
  }

  #text(text: string): string {
    this.#charge(text.length);
    this.#charge(JSON.stringify(text).length - text.length);
    return redactSecrets(text); // CDE2
  }

  #string(value: string): unknown {
    const text = this.#text(value);
    if (text !== value || !looksHidden(text)) return text;
    const pieces = text.split(/(?<=[*[])/);
    this.#charge(pieces.length * VALUE_LENGTH);
    return this.#marked("text", pieces);
  }

  #shared(value: object, place: string, depth: number): unknown {
    const first = this.#places.get(value);
    if (first !== undefined) return this.#marked("same", this.#text(first));
    this.#places.set(value, place);
    return this.#object(value, place, depth);
  }

  #object(present: object, place: string, depth: number): unknown {
    const value = this.#original?.of(present) ?? present;
    if (typeof value === "function") return this.#marked("missing", "function", {});
    if (isActorRef(value)) return this.#marked("missing", "actor", this.#fields(knownOf(value, ["id"]), place, depth));
    if (isError(value)) return this.#error(value, place, depth);
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (!isPlainPrototype(prototype)) return this.#instance(value, classNameOf(present), place, depth);
    const names = Object.keys(value);
    if (names.length * VALUE_LENGTH > this.#lengthLeft) throw TOO_LARGE;
    if (!names.every(isName)) return "***"; // CDE2
    const entries = names.map((name): Entry => [name, storedValueOf(value, name)]);
    const fields = this.#fields(entries, place, depth);
    if (Reflect.ownKeys(present).length > Object.keys(present).length)
      return this.#marked("missing", "object with hidden fields", fields); // CDE1
    if (prototype === null) return this.#marked("bare", fields);
    return Object.hasOwn(value, MARKER) ? this.#marked("object", fields) : fields;
  }

  /** The instance of a subclass has methods that a copy would lack. */
  #instance(value: object, className: string, place: string, depth: number): unknown {
    if (className === "Array" && Array.isArray(value)) return this.#array(value, place, depth);
    if (className === "Date" && isDate(value)) return this.#marked("Date", String(value.getTime()));
    if (className === "Set" && types.isSet(value)) return this.#marked("Set", this.#items(value, place, depth));
    if (className === "Map" && types.isMap(value)) return this.#marked("Map", this.#entries(value, place, depth));
    if (className === "RegExp" && types.isRegExp(value) && value.lastIndex === 0)
      return this.#marked("RegExp", this.#text(value.source), value.flags);
    if (className === "URL" && value instanceof URL) return this.#marked("URL", this.#text(value.href));
    if (isBytes(value) && isDetached(value)) return this.#marked("missing", "detached bytes", {}); // CDE1
    if (className === "Buffer" && isBytes(value)) return this.#marked("Buffer", this.#base64(value));
    if (className === "Uint8Array" && isBytes(value)) return this.#marked("bytes", this.#base64(value));
    return this.#marked("missing", this.#text(className), {});
  }

  #array(items: readonly unknown[], place: string, depth: number): unknown {
    if (items.length * VALUE_LENGTH > this.#lengthLeft) throw TOO_LARGE;
    const names = Object.keys(items);
    const hasNamedField = names.length > 0 && !/^\d+$/.test(names.at(-1) as string);
    if (!hasNamedField && names.length === items.length) return this.#items(items, place, depth);
    const entries = names.map((name): Entry => [name, storedValueOf(items, name)]);
    return this.#marked("array", this.#fields(entries, place, depth), items.length);
  }

  #base64(bytes: Uint8Array): string {
    this.#charge(Math.ceil((bytes.length * 4) / 3));
    return Buffer.from(bytes).toString("base64");
  }

  #error(error: Error, place: string, depth: number): unknown {
    const className = classNameOf(error);
    const hasMore = "cause" in error || Object.keys(error).some((name) => name !== "code");
    const known = [...knownOf(error, ["name", "message", "code"]), ...plainFieldsOf(error)];
    const fields = this.#fields(known, place, depth);
    const isExact = ERROR_CLASSES.has(className) && !hasMore;
    return isExact ? this.#marked("Error", className, fields) : this.#marked("missing", "error", fields);
  }

  #items(items: Iterable<unknown>, place: string, depth: number): unknown[] {
    return Array.from(items, (item, index) => this.#value(item, placeBelow(place, index), depth + 1));
  }

  #entries(map: Map<unknown, unknown>, place: string, depth: number): unknown[] {
    return Array.from(map, ([key, item], index) => {
      const below = placeBelow(place, index);
      return isName(key) ? this.#fields([[key, item]], below, depth) : this.#items([key, item], below, depth);
    });
  }

  #fields(entries: readonly Entry[], place: string, depth: number): object {
    return Object.fromEntries(entries.map((entry) => [this.#text(entry[0]), this.#field(entry, place, depth)]));
  }

  #field([name, value]: Entry, place: string, depth: number): unknown {
    const canHoldSecret = typeof value === "string" ? value !== "" : typeof value === "object" && value !== null;
    if (canHoldSecret && isSecretName(name)) return this.#text("***"); // CDE2
    const encode = (): unknown => this.#value(value, placeBelow(place, name), depth + 1);
    return depth === 0 ? this.#orLeftOut(value, encode) : encode();
  }
}

/** Secrets are removed from values only, so a key that holds one cannot be a name. */
function isName(key: unknown): key is string {
  return typeof key === "string" && redactSecrets(key) === key;
}

/** Such bytes look empty. Node.js 20 has no `detached` to ask. */
function isDetached({ buffer }: Uint8Array): boolean {
  try {
    void new Uint8Array(buffer, 0, 0);
    return false;
  } catch {
    return true;
  }
}

function classNameOf(value: object): string {
  const name = propertyOf(propertyOf(Object.getPrototypeOf(value), "constructor"), "name");
  return typeof name === "string" && name !== "" ? shortened(name, 100) : "object";
}

/** Such as `status`. An object may be a whole request with its credentials, and a hidden field would be a gap unread. */
function plainFieldsOf(error: Error): Entry[] {
  const names = Object.keys(error).slice(0, ERROR_FIELDS_MAX);
  const entries = names.map((name): Entry => [name, storedValueOf(error, name)]);
  return entries.filter(
    ([name, value]) => name !== "stack" && isName(name) && !isSecretName(name) && isPlainField(value),
  );
}

function isPlainField(value: unknown): boolean {
  if (typeof value === "string") return value.length <= ERROR_FIELD_LENGTH_MAX && isName(value);
  return value === null || typeof value === "number" || typeof value === "boolean";
}

function knownOf(value: object, names: readonly string[]): Entry[] {
  const entries = names.map((name): Entry => [name, propertyOf(value, name)]);
  return entries.filter(([, part]) => typeof part === "string" || typeof part === "number");
}
