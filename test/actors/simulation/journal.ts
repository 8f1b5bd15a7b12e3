/** What happened in a run, and which invariants it broke. */
import type { Clock } from "../../../src/base/time/clock.js";
import type { BrokenRule } from "../../simulation/seed-worker.js";

/** All but the last are explained in docs/internals/simulation.md. */
export type Invariant =
  | "one-history"
  | "linearizable"
  | "plain-xstate"
  | "once-per-key"
  | "commit-first"
  | "timers"
  | "messages"
  | "invocations"
  | "contained-failure"
  | "heals"
  | "deletion"
  | "retention"
  | "overload"
  | "own-answer"
  | "watch"
  | "no-false-failure"
  | "crashes"
  | "readiness"
  | "reported"
  | "handoff-once"
  | "handoff-cancel"
  | "handoff-given-up"
  | "handoff-kept"
  | "handoff-result"
  | "handoff-release"
  | "handoff-sleep"
  | "handoff-rollback"
  | "in-time"
  | "nobody-waits"
  | "no-uncaught";

/** What is still wrong, and the invariant that breaks if it stays so. */
export type Problem = readonly [Invariant, string] | null;

export class Journal {
  readonly lines: string[] = [];
  readonly broken: BrokenRule[] = [];
  /** If it is set, no other invariant applies any more. */
  only: readonly Invariant[] | null = null;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(text: string): void {
    this.lines.push(`${this.#clock.now().toFixed(1)} ms: ${text}`);
  }

  /** Leaves out the lines that `work` notes. */
  unnoted(work: () => void): void {
    const { length } = this.lines;
    work();
    this.lines.length = length;
  }

  violated(invariant: Invariant, what: string): void {
    if (this.only?.includes(invariant) === false) return;
    this.note(`BROKEN ${invariant}: ${what}`);
    this.broken.push({ invariant, what, atMs: this.#clock.now() });
  }
}
