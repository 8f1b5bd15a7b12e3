/**
 * The checkpoints that one function asks for: the handler, or the work of an enclosing checkpoint. A scope decides when
 * that function gets their outcomes. Call `open` before a checkpoint's work, `close` after its write, and await a turn
 * before its promise settles.
 *
 * CKP5. Outcomes are delivered one at a time: the values of earlier attempts in their stored order, and then the others
 *       as they came. All promise reactions run in between, so the winner of a race does not depend on their number.
 * CKP6. An error that may lead to another attempt waits for the scope's running checkpoints. Their values follow in a
 *       later event-loop iteration, so that the error ends the function before a value can start further work.
 */
import { Heap } from "../../../machines/state/heap.js";
import { inMicrotask } from "../../base/microtask.js";
import type { Clock } from "../../base/time/clock.js";
import { afterReading } from "../../base/time/late-timer.js";
import type { ErrorWaits } from "./error-waits.js";
import { WaitGroup } from "./wait-group.js";

interface Turn {
  readonly rank: number;
  /** Set for an error that waits for the running checkpoints. */
  readonly wait: Promise<void> | null;
  readonly deliver: () => void;
}

export class Scope {
  readonly parent: Scope | null;
  /** The state of the enclosing checkpoint's work. The handler's scope stays running. */
  state: "running" | "returned" | "threw" = "running";
  /** The errors on their way. New work waits for them, because they may end the function. */
  readonly errors: WaitGroup = new WaitGroup();
  readonly #clock: Clock;
  readonly #children = new WaitGroup();
  readonly #turns = new Heap<Turn>((one, other) => one.rank < other.rank);
  #nextRank = 0;
  #isDelivering = false;

  constructor(clock: Clock, parent: Scope | null = null) {
    this.#clock = clock;
    this.parent = parent;
  }

  /** Whether no checkpoint runs or waits for its turn, so that a new value needs none. */
  get isIdle(): boolean {
    return this.#children.isIdle && !this.#isDelivering;
  }

  /** This scope, or the nearest enclosing one whose function still runs. */
  get nearestRunning(): Scope {
    return this.state === "running" || this.parent === null ? this : this.parent.nearestRunning;
  }

  /** Whether the work of an enclosing checkpoint has thrown. */
  get isOrphaned(): boolean {
    return this.state === "threw" || this.parent?.isOrphaned === true;
  }

  /** Counts a running checkpoint, and returns the scope of its work. */
  open(): Scope {
    this.#children.add();
    return new Scope(this.#clock, this);
  }

  close(): void {
    this.#children.done();
  }

  /** Resolves after the outcomes that are queued now. The values of earlier attempts pass their negative rank. */
  turn(rank: number = this.#nextRank): Promise<void> {
    return this.#enqueue(rank, null);
  }

  turnOfError(thrown: unknown, waits: ErrorWaits): Promise<void> {
    this.errors.add();
    const wait = this.#children.isIdle ? Promise.resolve() : waits.waitFor(this.#children.idle(), thrown);
    return this.#enqueue(this.#nextRank, wait);
  }

  /** Resolves when the errors of the enclosing checkpoints have been delivered. */
  async afterEnclosingErrors(): Promise<void> {
    if (this.state === "threw") await this.parent?.turn();
    await this.parent?.afterEnclosingErrors();
  }

  #enqueue(rank: number, wait: Turn["wait"]): Promise<void> {
    this.#nextRank += 1;
    return new Promise((deliver) => {
      this.#turns.add({ rank, wait, deliver });
      if (!this.#isDelivering) void this.#deliverAll();
    });
  }

  async #deliverAll(): Promise<void> {
    this.#isDelivering = true;
    while (this.#turns.first !== undefined) {
      await afterReactions(this.#clock); // CKP5
      const turn = this.#turns.take() as Turn;
      if (turn.wait === null) turn.deliver();
      else await this.#deliverError(turn);
    }
    this.#isDelivering = false;
  }

  async #deliverError({ wait, deliver }: Turn): Promise<void> {
    await wait; // CKP6
    deliver();
    const isErrorNext = this.#turns.first !== undefined && this.#turns.first.wait !== null;
    if (!isErrorNext) await new Promise<void>((resolve) => afterReading(this.#clock, resolve));
    this.errors.done();
  }
}

/** Resolves once no promise reaction is left. The clock keeps virtual time still, and stands in for a faked `nextTick`. */
function afterReactions(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    inMicrotask(() => process.nextTick(resolve));
    afterReading(clock, resolve);
  });
}
