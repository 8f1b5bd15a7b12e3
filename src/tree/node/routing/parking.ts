/**
 * Commands that wait for a version of the parent's document, or for a lease before they are relayed. They are bounded in
 * number, and answered shortly before their deadline.
 */
import { type CallSink, type Outcome, refused } from "../../calls/call.js";
import type { CommandRun } from "../../protocol/messages.js";
import { reserveMs } from "../../../base/time/reserve.js";
import type { NodeCore } from "../core/core.js";

/** What a command waits for. */
export interface Condition {
  /** Calls back once, when the wait is over. Returns the function that cancels it. */
  when(callback: () => void): () => void;
  /** The command is rejected if so many wait already. */
  readonly waitingMax: number;
  /** The message of the rejection when too many commands wait. */
  readonly whyOverloaded: string;
  /** The message of the rejection at the deadline. */
  readonly whyLate: string;
}

interface Parked {
  readonly sink: CallSink;
  /** Stops waiting for the condition and for the deadline. */
  readonly forget: () => void;
}

export class Parking {
  readonly #core: NodeCore;
  readonly #parked = new Map<string, Parked>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  has(commandId: string): boolean {
    return this.#parked.has(commandId);
  }

  get ids(): Iterable<string> {
    return this.#parked.keys();
  }

  /** Calls `start` with the time left, milliseconds, once the wait is over. */
  park(
    { commandId, deadlineMs }: Pick<CommandRun, "commandId" | "deadlineMs">,
    sink: CallSink,
    condition: Condition,
    start: (deadlineMs: number) => void,
  ): void {
    if (this.#parked.has(commandId)) return;
    if (this.#parked.size >= condition.waitingMax) {
      return sink.settle(refused("OVERLOADED", condition.whyOverloaded), commandId);
    }
    const deadlineAtMs = this.#core.now() + deadlineMs;
    const waitMs = Math.max(0, deadlineMs - reserveMs(deadlineMs));
    const forgetDeadline = this.#core.wait(() => this.answer(commandId, this.#unstarted(condition)), waitMs);
    const forgetCondition = condition.when(() => {
      this.#parked.delete(commandId);
      forgetDeadline();
      start(deadlineAtMs - this.#core.now());
    });
    const forget = (): void => {
      forgetDeadline();
      forgetCondition();
    };
    this.#parked.set(commandId, { sink, forget });
  }

  /** Answers a command that waits; returns whether it did. */
  answer(commandId: string, outcome: Outcome): boolean {
    const parked = this.#parked.get(commandId);
    if (parked === undefined) return false;
    this.#parked.delete(commandId);
    parked.forget();
    parked.sink.settle(outcome, commandId);
    return true;
  }

  /** Refuses all that wait. */
  close(why: string): void {
    for (const commandId of this.#parked.keys()) this.answer(commandId, refused("UNAVAILABLE", why));
  }

  #unstarted({ whyLate }: Condition): Outcome {
    if (this.#core.isOver) return refused("UNAVAILABLE", "the node has ended");
    return refused("DEADLINE_EXCEEDED", whyLate);
  }
}
