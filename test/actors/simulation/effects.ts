/** The world outside the machine. It checks each effect against the history, and fails the steps that it was told to. */
import { attemptOf } from "../../../src/actors.js";
import type { Clock } from "../../../src/time/clock.js";
import type { History } from "./history.js";
import type { Journal } from "./journal.js";
import { type Applied, type Environment, nameOf } from "./machine.js";

export class Effects {
  /** How often the timer, message, result or invocation (`run`) of this name is still to fail. */
  readonly failures = new Map<string, number>();
  readonly #history: History;
  readonly #journal: Journal;
  readonly #seen = new Set<string>();
  /** The `op` of each invocation by its key, and its key by its `op`. */
  readonly #pairs = new Map<string, string>();

  constructor(history: History, journal: Journal) {
    this.#history = history;
    this.#journal = journal;
  }

  /** The environment of the process that has this clock. */
  of(clock: Clock): Environment {
    return {
      nowMs: () => clock.wallNow(),
      applying: (event) => {
        if (event.type === "fail") throw injected();
        this.#failIfTold(nameOf(event));
      },
      acted: (effect, applied) => this.#acted(effect, applied),
      work: async (cause, self) => {
        const { event } = cause;
        this.#invoked(cause, attemptOf(self).idempotencyKey);
        await new Promise<void>((resolve) => clock.setTimeout(resolve, event.ms ?? 0));
        this.#failIfTold(`run ${event.op}`);
      },
    };
  }

  #failIfTold(name: string): void {
    const left = this.failures.get(name) ?? 0;
    if (left === 0) return;
    this.failures.set(name, left - 1);
    throw injected();
  }

  #acted(effect: string, applied: Applied): void {
    const what = `the ${effect} of ${nameOf(applied.event)}`;
    if (!this.#history.mayBeCommitted(applied)) this.#journal.violated("commit-first", `${what} ran before a commit`);
    if (this.#seen.has(what)) this.#journal.violated("commit-first", `${what} ran twice`);
    this.#seen.add(what);
  }

  #invoked(cause: Applied, key: string): void {
    const { op } = cause.event;
    if (!this.#history.mayBeCommitted(cause)) this.#journal.violated("commit-first", `${op} ran before a commit`);
    if ((this.#pairs.get(op) ?? key) !== key || (this.#pairs.get(key) ?? op) !== op) {
      this.#journal.violated("invocations", `the key ${key} of ${op} has changed, or is that of another invocation`);
    }
    this.#pairs.set(op, key).set(key, op);
  }
}

/** A stack would be stored with the actor, and its paths would make a seed differ from machine to machine. */
function injected(): Error {
  return Object.assign(new Error("injected: it fails"), { stack: undefined });
}
