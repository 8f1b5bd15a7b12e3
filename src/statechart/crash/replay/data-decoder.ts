/**
 * Turns the JSON of a crash report back into contexts and events, as `data-encoder.ts` has written it.
 *
 * A _gap_ is a part that the report lacks. A missing object becomes a stand-in, which counts as a gap only once it is used.
 * The use of a hidden or omitted value cannot be noticed, so that is a gap at once.
 */
import { isPlainPrototype } from "../../../base/realms.js";
import { ERROR_CLASSES, looksHidden, MARKER, placeBelow, REPORT_LENGTH_MAX } from "../crash-report.js";
import { badReport } from "./bad-report.js";
import { standIn } from "./stand-in.js";

const OF_TEXT: Readonly<Record<string, (text: string, flags: unknown) => unknown>> = {
  number: Number,
  bigint: BigInt,
  Date: (text) => new Date(Number(text)),
  URL: (text) => new URL(text),
  RegExp: (source, flags) => new RegExp(source, flags as string),
  Buffer: (text) => Buffer.from(text, "base64"),
  bytes: (text) => new Uint8Array(Buffer.from(text, "base64")),
};

/** One decoder restores the objects that are shared between the values of one encoder. Decode them in the same order. */
export class DataDecoder {
  readonly #onGap: (place: string, why: string) => void;
  readonly #byPlace = new Map<string, unknown>();
  /** A stand-in that a user has put into the report may be shared, or have cycles. */
  readonly #copies = new Map<object, unknown>();

  constructor(onGap: (place: string, why: string) => void) {
    this.#onGap = onGap;
  }

  /** Returns a new copy, in which the user's own functions and class instances stay as they are. @throws InvalidOptionError */
  decode(place: string, json: unknown): unknown {
    if (typeof json === "string" && looksHidden(json)) this.#onGap(place, "hidden");
    if (Object(json) !== json) return json;
    const value = json as object;
    if (this.#copies.has(value)) return this.#keep(place, value, this.#copies.get(value));
    if (Array.isArray(value)) return this.#fill(this.#keep(place, value, []), value, place);
    if (typeof value === "function" || !isPlainPrototype(Object.getPrototypeOf(value) as object | null))
      return this.#keep(place, value, value);
    if (!Object.hasOwn(value, MARKER)) return this.#fill(this.#keep(place, value, {}), value, place);
    return this.#marked(place, value);
  }

  #keep<Value>(place: string, json: object, value: Value): Value {
    this.#byPlace.set(place, value);
    this.#copies.set(json, value);
    return value;
  }

  /** A key may be `__proto__`, which an assignment would take for the prototype. */
  #fill<Target extends object>(target: Target, fields: unknown, place: string, { enumerable = true } = {}): Target {
    if (typeof fields !== "object" || fields === null) throw badMarker(place);
    for (const [name, json] of Object.entries(fields)) {
      const value = this.decode(placeBelow(place, name), json);
      const isEnumerable = enumerable || name === "code";
      Object.defineProperty(target, name, { value, writable: true, enumerable: isEnumerable, configurable: true });
    }
    return target;
  }

  #marked(place: string, marker: object): unknown {
    const mark: unknown = Reflect.get(marker, MARKER);
    // A reading hides a whole marker whose name is that of an error's secret.
    if (typeof mark === "string" && looksHidden(mark)) return this.decode(place, mark);
    if (!Array.isArray(mark)) throw badMarker(place);
    const [type, first, second] = mark as unknown[];
    if ([type, first].some((part) => typeof part === "string" && looksHidden(part))) return this.decode(place, "***");
    const keep = <Value>(value: Value): Value => this.#keep(place, marker, value);
    switch (type) {
      case "undefined":
        return undefined;
      case "text":
        return this.#items(place, first).join("");
      case "Set":
        return this.#fillSet(keep(new Set()), place, first);
      case "Map":
        return this.#fillMap(keep(new Map()), place, first);
      case "bare":
        return this.#fill(keep(Object.create(null) as object), first, place);
      case "object":
        return this.#fill(keep({}), first, place);
      case "array":
        return this.#fill(keep(withLength(place, second)), first, place);
      case "Error":
        return this.#fill(keep(newError(place, first)), second, place, { enumerable: false });
      case "same":
        return this.#byPlace.get(first as string) ?? this.#standIn(place, `the same as ${String(first)}`, {});
      case "missing":
        return keep(this.#standIn(place, String(first), this.#fill({}, second, place)));
      case "omitted":
        return this.#onGap(place, String(first));
      default:
        return keep(ofText(place, mark));
    }
  }

  #standIn(place: string, what: string, fields: object): object {
    return standIn(what, fields, () => this.#onGap(place, what));
  }

  #items(place: string, items: unknown): unknown[] {
    if (!Array.isArray(items)) throw badMarker(place);
    return items.map((item, index) => this.decode(placeBelow(place, index), item));
  }

  #fillSet(set: Set<unknown>, place: string, items: unknown): Set<unknown> {
    for (const item of this.#items(place, items)) set.add(item);
    return set;
  }

  #fillMap(map: Map<unknown, unknown>, place: string, entries: unknown): Map<unknown, unknown> {
    if (!Array.isArray(entries)) throw badMarker(place);
    for (const [index, entry] of entries.entries()) {
      const below = placeBelow(place, index);
      const pair = Array.isArray(entry) ? this.#items(below, entry) : Object.entries(this.#fill({}, entry, below))[0];
      if (pair?.length !== 2) throw badMarker(place);
      map.set(pair[0], pair[1]);
    }
    return map;
  }
}

function withLength(place: string, length: unknown): unknown[] {
  if (typeof length !== "number" || !Number.isInteger(length) || length < 0 || length > REPORT_LENGTH_MAX)
    throw badMarker(place);
  return Object.assign([], { length });
}

function newError(place: string, className: unknown): Error {
  const ErrorClass = ERROR_CLASSES.get(className as string);
  if (ErrorClass === undefined) throw badMarker(place);
  return new ErrorClass();
}

function ofText(place: string, [type, text, flags]: readonly unknown[]): unknown {
  const parse = typeof type === "string" && Object.hasOwn(OF_TEXT, type) ? OF_TEXT[type] : undefined;
  if (parse === undefined || typeof text !== "string") throw badMarker(place);
  try {
    return parse(text, flags);
  } catch {
    throw badMarker(place);
  }
}

function badMarker(place: string): Error {
  return badReport(`the ${MARKER} marker at ${place} is damaged`);
}
