/**
 * Starts tasks beyond the slots of a worker that may be deadlocked. A handler can await a task through a run, an actor or
 * a callback, where `slot-lender.ts` does not see the wait. Ten such handlers would hold all ten slots for good.
 *
 * A worker is _stalled_ if it is full, and none of its handlers has started or ended for a while. A stalled worker starts
 * an _extra_: one waiting task of a type that it does not run. Long handlers look the same, and cause an extra too.
 *
 * EXS1. A worker runs at most one extra of each type, so a queue of waiting handlers never starts all at once.
 * EXS2. After an extra has ended, a short stall is enough for the next one. Otherwise each awaited task would take 10 s.
 * EXS3. A worker with one slot starts none, because its user may count on running one handler at a time.
 */
import { type Capabilities, missingLabel } from "../../../machines/tasks/limits/fitting.js";
import type { Timer } from "../../base/time/clock.js";
import { intervalNow, isManual, setLimit } from "../../base/time/manual-clock.js";
import type { RemoteBoard } from "../client/task-board.js";
import { CheckTimer } from "./check-timer.js";
import type { SlotAccount } from "./slot-account.js";

interface WaitingTask {
  readonly id: string;
  readonly type: string;
}

interface WorkerState {
  readonly capabilities: Capabilities;
  /** The tasks that the worker has prefetched and not started. */
  readonly prefetched: readonly WaitingTask[];
}

const STALL_MIN_MS = 25;
const STALL_MAX_MS = 10_000;
const QUEUES_MAX = 1_000;
/** How many tasks one check asks for. */
const CLAIMS_MAX = 16;
const READ_MS = 10_000;

/** Call `changed` when a handler has started, has ended or was given up. */
export class ExtraSlots {
  readonly #board: RemoteBoard;
  readonly #account: SlotAccount;
  readonly #describeWorker: () => WorkerState;
  /** The types of the extras, including those whose handlers are still to start. */
  readonly #types = new Set<string>();
  /** Repeats the check of a stall that lasts. It adds no stops to the date of a `testApp`, as `#timer` does. */
  readonly #poll: CheckTimer;
  #timer: Timer | null = null;
  #stallMs = STALL_MAX_MS;
  #changedAtMs = 0;
  #hasChanged = false;
  #isChecking = false;
  #isClosed = false;

  constructor(board: RemoteBoard, account: SlotAccount, describeWorker: () => WorkerState) {
    this.#board = board;
    this.#account = account;
    this.#describeWorker = describeWorker;
    this.#poll = new CheckTimer(board.clock);
  }

  changed(): void {
    const { types, slots } = this.#account.worker;
    if (types.length === 1 || slots === 1) return; // EXS3
    const { clock } = this.#board;
    this.#changedAtMs = intervalNow(clock);
    this.#hasChanged = true;
    if (this.#timer === null && (!isManual(clock) || this.#isFull)) this.#checkAfter(this.#stallMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#clearTimers();
  }

  /** Whether a task like one of those that run would not fit. */
  get #isFull(): boolean {
    const { holders, worker } = this.#account;
    const costs = Array.from(holders, ({ cost }) => cost);
    const freeSlots = costs.reduce((free, cost) => free - cost, worker.slots);
    return costs.some((cost) => cost > freeSlots);
  }

  get #typesWithoutSlot(): readonly string[] {
    const { holders, worker } = this.#account;
    const running = new Set(Array.from(holders, ({ task }) => task.type));
    return worker.types.filter((type) => !running.has(type) && !this.#types.has(type)); // EXS1
  }

  #clearTimers(): void {
    if (this.#timer !== null) this.#board.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#poll.clear();
  }

  #checkAfter(delayMs: number): void {
    this.#clearTimers();
    this.#hasChanged = false;
    if (!this.#isClosed) this.#timer = setLimit(this.#board.clock, () => void this.#check(), delayMs);
  }

  async #check(): Promise<void> {
    this.#clearTimers();
    const quietMs = intervalNow(this.#board.clock) - this.#changedAtMs;
    const leftMs = this.#hasChanged ? this.#stallMs - quietMs : 0;
    this.#stallMs = Math.min(STALL_MAX_MS, 2 * this.#stallMs);
    if (!this.#isFull) return;
    if (leftMs > 0) return this.#checkAfter(Math.ceil(leftMs));
    if (this.#isChecking) return;
    this.#isChecking = true;
    await this.#startExtra();
    this.#isChecking = false;
    if (this.#timer !== null || this.#isClosed) return;
    if (this.#stallMs < STALL_MAX_MS) this.#checkAfter(this.#stallMs);
    else this.#poll.set(() => void this.#check(), STALL_MAX_MS);
  }

  async #startExtra(): Promise<void> {
    const { worker } = this.#account;
    for (const { id, type } of (await this.#findWaiting()).slice(0, CLAIMS_MAX)) {
      if (!this.#isFull || !this.#typesWithoutSlot.includes(type)) continue;
      const loan = await worker.borrow(id, worker.slots);
      if (typeof loan !== "string") return void this.#follow(type, loan.ended);
    }
  }

  /** Returns tasks of the types without a slot: the prefetched ones, and then the first of each queue, oldest first. */
  async #findWaiting(): Promise<readonly WaitingTask[]> {
    const types = this.#typesWithoutSlot;
    if (types.length === 0) return [];
    const board = this.#board;
    const request = { type: "queue.list", offset: 0, limit: QUEUES_MAX } as const;
    const reading = board.within({ timeoutMs: READ_MS }, (until) => board.ask<"queue.listed">(request, until));
    // An outage has its own warnings.
    const { items = [] } = (await reading.catch(() => null)) ?? {};
    const { capabilities, prefetched } = this.#describeWorker();
    const queued = items
      .filter((queue) => !queue.isPaused && !queue.isUnrunnable && missingLabel(capabilities, queue.needs) === null)
      .toSorted((one, other) => one.sinceMs - other.sinceMs)
      .map(({ next, type }) => ({ id: next, type }));
    return [...prefetched, ...queued].filter(({ type }) => types.includes(type));
  }

  async #follow(type: string, ended: Promise<void>): Promise<void> {
    this.#types.add(type);
    await ended;
    this.#types.delete(type);
    this.#stallMs = STALL_MIN_MS; // EXS2
    this.#checkAfter(STALL_MIN_MS);
  }
}
