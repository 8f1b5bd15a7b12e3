/**
 * Copies a value that a programmer has written, such as a literal `context`. Unlike decoded data, it may have getters,
 * symbol keys, frozen parts, and objects that look plain but are no data.
 */
import { types } from "node:util";
import { propertyOf } from "../../base/mishaps.js";
import { type Copying, ownCopy } from "../../base/own-copy.js";
import { isPlainPrototype } from "../../base/realms.js";
import { isActorRef } from "../plain-context.js";

type ViewClass = new (buffer: ArrayBufferLike, byteOffset: number, length: number) => ArrayBufferView;

const SEARCHED_ITEMS_MAX = 100;

/** The objects that have proved constant, so that a large table is searched only once. */
const constants = new WeakSet<object>();
/** The frozen objects that lead to something changeable, so that a long chain is searched only once. */
const variables = new WeakSet<object>();

/**
 * Copies plain objects, arrays, maps, sets, dates and binary data, at any depth. Instances of other classes, actors,
 * actor logic, functions, proxies, modules, shared memory and deeply frozen objects are shared.
 */
export function copyLiteral<Value>(value: Value): Value {
  return ownCopy(value, copySpecial);
}

function copySpecial(value: object, copying: Copying): unknown {
  if (types.isProxy(value)) return value;
  if (ArrayBuffer.isView(value)) return copyView(value, copying);
  if (types.isArrayBuffer(value)) return value.slice(0);
  if (!isRecordOrArray(value)) return undefined;
  if (isNoData(value) || isConstant(value)) return value;
  const isOrdinary =
    Object.isExtensible(value) && (Array.isArray(value) ? !hasNamedField(value) : hasOnlyOrdinaryFields(value));
  return isOrdinary ? undefined : copyProperties(value, copying);
}

function isRecordOrArray(value: object): boolean {
  return Array.isArray(value) || isPlainPrototype(Object.getPrototypeOf(value) as object | null);
}

/** A module, `console` and `Math` have a tag. */
function isNoData(value: object): boolean {
  const isLogic = typeof propertyOf(value, "getInitialSnapshot") === "function";
  return isLogic || Symbol.toStringTag in value || isActorRef(value);
}

/** Whether the object is frozen, and so is all the data in it. */
function isConstant(root: object): boolean {
  if (!Object.isFrozen(root)) return false;
  if (constants.has(root)) return true;
  const holders = new Map<object, object | undefined>([[root, undefined]]);
  for (const value of holders.keys()) {
    if (variables.has(value) || !isRecordOrArray(value) || !Object.isFrozen(value)) {
      for (let holder = holders.get(value); holder !== undefined; holder = holders.get(holder)) variables.add(holder);
      return false;
    }
    for (const key of Reflect.ownKeys(value)) {
      const part: unknown = Object.getOwnPropertyDescriptor(value, key)?.value;
      if (typeof part === "object" && part !== null && !holders.has(part)) holders.set(part, value);
    }
  }
  constants.add(root);
  return true;
}

/** As the match of a regular expression has. Listing the keys of a long array would slow every start. */
function hasNamedField(items: readonly unknown[]): boolean {
  return items.length <= SEARCHED_ITEMS_MAX && /\D/.test(Object.keys(items).at(-1) ?? "");
}

/** Whether a spread would keep all that there is to the object. */
function hasOnlyOrdinaryFields(value: object): boolean {
  return Reflect.ownKeys(value).every((key) => {
    const { writable, enumerable } = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
    return typeof key === "string" && writable === true && enumerable === true;
  });
}

/** A getter stays a getter, and reads the copy. What was frozen or sealed stays so. */
function copyProperties(value: object, copying: Copying): object {
  const copy = Object.setPrototypeOf(Array.isArray(value) ? [] : {}, Object.getPrototypeOf(value) as object) as object;
  return copying.filled(value, copy, fillProperties);
}

function fillProperties(value: object, copy: object, copying: Copying): void {
  for (const key of Reflect.ownKeys(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor;
    if ("value" in property) property.value = copying.copy(property.value);
    Object.defineProperty(copy, key, property);
  }
  if (!Object.isExtensible(value)) Object.preventExtensions(copy);
}

/** Two views of one buffer stay views of one buffer. A `Buffer` is left out, because its memory is a pool's. */
function copyView(view: ArrayBufferView, copying: Copying): ArrayBufferView | undefined {
  if (types.isSharedArrayBuffer(view.buffer)) return view;
  const View = view.constructor as ViewClass;
  const isBuiltIn = View.name === Reflect.get(view, Symbol.toStringTag);
  if (!isBuiltIn) return undefined;
  const length = types.isTypedArray(view) ? view.length : view.byteLength;
  return new View(copying.copy(view.buffer), view.byteOffset, length);
}
