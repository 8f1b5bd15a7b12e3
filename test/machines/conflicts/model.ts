/** The simplest replicas that could be: each knows a set of writes, and each write knows all that it was written over. */
import { textOfData } from "../../../machines/state/plain-data.js";

interface Write {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: unknown;
  readonly over: ReadonlySet<Write>;
}

export type Known = ReadonlySet<Write>;

export class ReplicasModel {
  readonly #known = new Map<string, Known>();
  readonly #waiting = new Map<string, ReadonlyMap<string, unknown>>();

  known(name: string): Known {
    return this.#known.get(name) ?? new Set();
  }

  write(name: string, key: string, value: unknown): void {
    const known = this.known(name);
    const over = new Set(Array.from(known).filter((each) => each.key === key));
    this.#known.set(name, new Set([...known, { key, value, over }]));
  }

  learn(name: string, known: Known): void {
    this.#known.set(name, new Set([...this.known(name), ...known]));
  }

  lose(name: string): void {
    this.#known.delete(name);
    this.#waiting.delete(name);
  }

  /** Written by a life that has not met all others. */
  wait(name: string, key: string, value: unknown): void {
    this.#waiting.set(name, new Map([...(this.#waiting.get(name) ?? []), [key, value]]));
  }

  /** It has met them: what it wrote stands beside what is there. */
  meetAll(name: string): void {
    const waiting = this.#waiting.get(name) ?? [];
    this.#waiting.delete(name);
    for (const [key, value] of waiting) {
      if (this.read(name, key).length === 0) this.write(name, key, value);
      else this.#known.set(name, new Set([...this.known(name), { key, value, over: new Set() }]));
    }
  }

  /** What was written and nothing over it, each value once; nothing if all of that are deletions. */
  read(name: string, key: string): readonly string[] {
    const waiting = this.#waiting.get(name);
    if (waiting?.has(key) === true) return waiting.get(key) === undefined ? [] : [textOfData(waiting.get(key))];
    const known = Array.from(this.known(name)).filter((each) => each.key === key);
    const left = known.filter((each) => !known.some(({ over }) => over.has(each)));
    const values = new Set(left.map(({ value }) => textOfData(value)));
    return left.every(({ value }) => value === undefined) ? [] : Array.from(values).toSorted();
  }
}
