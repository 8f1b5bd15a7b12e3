/**
 * The _books_ of one run: what happened how often, and what was stored at the end. A deploy must not change them.
 *
 * Some harms need no comparison, such as an event that overtakes another. The books note those as they happen.
 */
import type { Clock } from "../../../src/index.js";
import type { BrokenRule } from "../seed-worker.js";

export type Rule =
  /** Every event is applied once. */
  | "events-once"
  /** The events of one machine reach their target in order. */
  | "events-in-order"
  /** Every request is answered. */
  | "answered"
  /** No timeout fires for work that the deploy has kept from starting. */
  | "no-timeout"
  /** Every task, tick, step and promise runs once, and to its end. */
  | "work-once"
  /** No work runs beside its predecessor, and a lock has one holder. */
  | "work-alone"
  /** Stored work means the same under the new code, or else the new release is rejected at its start. */
  | "same-meaning"
  /** Nothing is logged above `info`. */
  | "quiet"
  /** Every replica starts, and stops within its time limit. */
  | "replaced"
  /** The program breaks no rule without the deploy. */
  | "oracle";

interface Entry {
  readonly rule: Rule;
  readonly value: unknown;
}

export class Books {
  readonly journal: string[] = [];
  readonly broken: BrokenRule[] = [];
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  readonly #lastNumbers = new Map<string, number>();
  readonly #running = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(text: string): void {
    this.journal.push(`${String(Math.round(this.#clock.now())).padStart(7)} ${text}`);
  }

  breaks(rule: Rule, what: string): void {
    this.note(`BROKEN ${rule}: ${what}`);
    this.broken.push({ invariant: rule, what, atMs: this.#clock.now() });
  }

  set(rule: Rule, name: string, value: unknown): void {
    this.note(`${name}: ${JSON.stringify(value)}`);
    this.#entries.set(name, { rule, value });
  }

  count(rule: Rule, name: string): void {
    this.set(rule, name, Number(this.#entries.get(name)?.value ?? 0) + 1);
  }

  /** Books an event that its sender has numbered. */
  received(receiver: string, { from, number, mark }: Note): void {
    const line = `from ${from} to ${receiver}`;
    const last = this.#lastNumbers.get(line) ?? 0;
    if (number < last) this.breaks("events-in-order", `event ${number} ${line} came after event ${last}`);
    this.#lastNumbers.set(line, number);
    this.count("events-once", `${mark} at ${receiver}`);
  }

  /** Runs work of which only one copy may run at a time. */
  async alone(name: string, work: () => Promise<unknown>): Promise<void> {
    const others = this.#running.get(name) ?? 0;
    if (others > 0) this.breaks("work-alone", `${name} began beside its predecessor`);
    this.#running.set(name, others + 1);
    await work();
    this.#running.set(name, (this.#running.get(name) ?? 0) - 1);
  }

  /** Returns a broken rule for each entry that the run without the deploy has otherwise. */
  differencesFrom(oracle: Books): BrokenRule[] {
    return [...new Map([...oracle.#entries, ...this.#entries])].flatMap(([name, { rule }]) => {
      const [expected, actual] = [oracle, this].map((books) => JSON.stringify(books.#entries.get(name)?.value ?? 0));
      const what = `${name}: ${actual}, but ${expected} without the deploy`;
      return expected === actual ? [] : [{ invariant: rule, what, atMs: this.#clock.now() }];
    });
  }
}

/** What a machine sends to others for a request. `number` counts the sender's notes. */
export interface Note {
  readonly from: string;
  readonly number: number;
  readonly mark: string;
}
