/** What happened in a run, and which invariants it broke. */
import type { Clock } from "../../../src/base/time/clock.js";
import type { BrokenRule } from "../../simulation/seed-worker.js";

/**
 * The machine writes every event into its context, so each stored snapshot is also a history. Answers and effects are
 * checked against those histories. A commit that deletes an actor may also hold its last steps. No snapshot shows these,
 * so they are not compared with plain XState: an answer or effect only must not precede that commit, or repeat.
 */
export type Invariant =
  /** Each commit continues its actor's history, and none follows the claim of a later owner. */
  | "one-history"
  /**
   * An answer contains its own event and all that was committed before the call. One caller's events keep their order.
   * A rejection is true.
   */
  | "linearizable"
  /** A plain XState actor that is given the history has the stored state and context. */
  | "plain-xstate"
  /** An event is applied at most once, and never if all its calls reported `notStarted`. */
  | "once-per-key"
  /**
   * No answer, watched revision, action, emitted event or invocation precedes its commit. No action or emitted event
   * repeats.
   */
  | "commit-first"
  /** Nothing leaves a durable step before its commit: an event of `sendToNode` arrives after it, and at most once. */
  | "sent-after-commit"
  /** A timer fires once, not early by its host's clock, and not after it was cancelled. */
  | "timers"
  /**
   * A message is applied once and in order. It is a dead letter only if its receiver is missing, deleted or finished,
   * or it is too large.
   */
  | "messages"
  /** An invocation keeps its key. One result counts, and none after its state was left. */
  | "invocations"
  /** A failed step or migration changes no history and delays no other actor. No host overwrites a newer version. */
  | "contained-failure"
  /**
   * After the faults each shard has one owner, a rolling deploy fails no send, the root sends nothing per event, and
   * all actors fall asleep.
   */
  | "heals"
  /**
   * Only `delete` and `retention.doneMs` remove an actor. It never returns, no later call sees it, and the answer of
   * `delete` is true.
   */
  | "deletion"
  /**
   * A finished actor is removed after `doneMs`, and not before. A purge removes the keys that are older than `keysMs`,
   * and no others.
   */
  | "retention"
  /**
   * A busy actor drops none of its own events, a promise that succeeded does not run again on the same owner, and
   * `promisesMax` holds.
   */
  | "overload"
  /**
   * An answer that is no duplicate shows the state right after its event. Without faults, no new event is answered as a
   * duplicate.
   */
  | "own-answer"
  /** Without faults, a watch skips no revision. After the storage goes back, it reaches the stored state again. */
  | "watch"
  /** Only injected errors count as failures: load, a stop and a move never do. */
  | "no-false-failure"
  /** A promise that kills its process pauses its own actor, and no other. */
  | "crashes"
  /** A host that alone cannot write gives up its shards and is not ready. If no host can write, all stay ready. */
  | "readiness"
  /** A restart of the database and a conflict between two trees are logged. */
  | "reported"
  /** Each entry starts one task or run, which does not run again after its result was applied. */
  | "handoff-once"
  /** Leaving the state or deleting the actor cancels it, and a cancelled run is undone. */
  | "handoff-cancel"
  /** No retry starts a cancelled task, and a new run begins after the undo of a cancelled one. */
  | "handoff-given-up"
  /** Nothing else cancels or undoes it. */
  | "handoff-kept"
  /** Its own outcome is applied once, without a call to the actor. */
  | "handoff-result"
  /** Afterwards the services keep nothing for the actor. */
  | "handoff-release"
  /** An actor that only waits is not in memory, and no new owner wakes it. */
  | "handoff-sleep"
  /** Of a result, a time limit and a post, the earliest wins, within the skew of the clocks. */
  | "in-time"
  /** After a restore and `resume`, an actor waits only for work that is running. */
  | "nobody-waits"
  /** No exception or promise rejection goes unhandled. */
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
