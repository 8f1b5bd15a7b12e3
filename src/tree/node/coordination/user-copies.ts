/**
 * Copies the snapshots and events of a node's machine for user code. The originals drive the node, and nodes share parts
 * of them, such as the default thresholds. An original always gives the same copy, because `useSelector` and `select`
 * compare by identity.
 */
import { isPlainPrototype } from "../../../base/realms.js";

export class UserCopies {
  readonly #copies = new WeakMap<object, object>();

  /** Wherever `actor` occurs, a copy has `reference` instead. */
  constructor(actor: object, reference: object) {
    this.#copies.set(actor, reference);
  }

  of<Value>(value: Value): Value {
    if (typeof value !== "object" || value === null) return value;
    const copy = this.#copies.get(value) ?? this.#copy(value);
    this.#copies.set(value, copy);
    return copy as Value;
  }

  /** Instances of other classes, such as the machine and its state nodes, keep their identity. */
  #copy(value: object): object {
    if (Array.isArray(value)) return value.map((item: unknown) => this.of(item));
    if (value instanceof Set) return new Set(value);
    if (!isPlainPrototype(Object.getPrototypeOf(value) as object | null)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, this.of<unknown>(field)]));
  }
}
