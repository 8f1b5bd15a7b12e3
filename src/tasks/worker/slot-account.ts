/** Counts what takes the slots of one worker, for `slot-lender.ts`, which defines loans. */
import type { Follower } from "../creator/task-follower.js";
import type { HandlerFrame } from "./handler-frames.js";
import type { Waiter } from "./handler-waits.js";

export interface Loan {
  readonly cost: number;
  /** Resolves when the attempt has ended, or its handler was given up. */
  readonly ended: Promise<void>;
}

/** A worker, as the lender sees it. */
export interface Borrower {
  readonly slots: number;
  readonly types: readonly string[];
  /** Starts the task if it costs at most `room`. `later`: it is not available now. `never`: this worker cannot run it. */
  borrow(id: string, room: number): Promise<Loan | "later" | "never">;
}

export interface HeldTask {
  readonly id: string;
  readonly type: string;
  /** False once the handler was given up, and has no slot. */
  readonly isOpen: boolean;
}

/** A running handler. */
export interface Holder extends Waiter {
  readonly task: HeldTask;
  readonly cost: number;
  readonly frame: HandlerFrame;
  readonly account: SlotAccount;
}

export class SlotAccount {
  readonly worker: Borrower;
  readonly holders = new Set<Holder>();
  /** The cost of each loan, by the id of its task. */
  readonly loans = new Map<string, number>();
  /** The waits that were tried since the last review. */
  tried = new WeakSet<Follower>();
  readonly unable = new WeakSet<Follower>();
  /** No handler has started or ended since the last check. */
  isQuiet = false;
  quietSinceMs = 0;

  constructor(worker: Borrower) {
    this.worker = worker;
  }

  get isFull(): boolean {
    return this.#costOf(() => true) >= this.worker.slots;
  }

  get hasWaiter(): boolean {
    return this.#costOf(({ waits }) => waits > 0) > 0;
  }

  /** How many slots a loan may take (LND1). */
  get room(): number {
    const waiting = new Set([...this.holders].filter(({ waits }) => waits > 0).map(({ task }) => task.id));
    let room = this.worker.slots - this.#costOf(({ waits, task }) => waits === 0 && !this.loans.has(task.id));
    for (const [id, cost] of this.loans) room -= waiting.has(id) ? 0 : cost;
    return room;
  }

  #costOf(counts: (holder: Holder) => boolean): number {
    let cost = 0;
    for (const holder of this.holders) cost += holder.task.isOpen && counts(holder) ? holder.cost : 0;
    return cost;
  }
}
