/** Who waits until a group has applied all that was committed before: one read index for all of a turn, asked for until it comes. */
import type { Raft } from "../../../machines/raft/raft.js";

interface Read {
  /** The answer to this question or to any later one will do. */
  readonly id: number;
  index: number;
  readonly done: () => void;
}

export class Reads {
  readonly #patienceMs: number;
  readonly #waiting: Read[] = [];
  /** Of the latest question. */
  #id: number;
  #askAtMs = Infinity;
  #isPatient = true;

  /** `firstId` is random, so that an answer to the process before this one means nothing. */
  constructor({ firstId, patienceMs }: { readonly firstId: number; readonly patienceMs: number }) {
    this.#id = firstId;
    this.#patienceMs = patienceMs;
  }

  get size(): number {
    return this.#waiting.length;
  }

  get wakeAtMs(): number {
    return this.#askAtMs;
  }

  add(done: () => void, { isPatient }: { readonly isPatient: boolean }): void {
    this.#waiting.push({ id: this.#id + 1, index: Infinity, done });
    this.#askAtMs = -Infinity;
    this.#isPatient &&= isPatient;
  }

  /** What was asked will not be answered. */
  repeat(): void {
    this.#isPatient = false;
    if (this.#waiting.length > 0) this.#askAtMs = -Infinity;
  }

  send(raft: Raft, nowMs: number): void {
    if (nowMs < this.#askAtMs) return;
    raft.read({ id: ++this.#id, isPatient: this.#isPatient }, nowMs);
    this.#isPatient = true;
    this.#askAtMs = nowMs + this.#patienceMs;
  }

  answered({ id, index }: Pick<Read, "id" | "index">): void {
    if (id > this.#id) return;
    for (const read of this.#waiting) if (read.id <= id) read.index = Math.min(read.index, index);
  }

  applied(index: number): void {
    while ((this.#waiting[0]?.index ?? Infinity) <= index) this.#waiting.shift()?.done();
    if (this.#waiting.length === 0) this.#askAtMs = Infinity;
  }
}
