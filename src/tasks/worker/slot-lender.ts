/**
 * Lets handlers that await other tasks lend their slots. Without that, ten such handlers would hold all ten slots, and
 * the awaited tasks would never start.
 *
 * A _loan_ is a task that a worker has claimed by its id, beyond the slots that the root sees. Only tasks that a handler
 * of this node awaits get one: any other task might wait too, and so a whole queue would start at once.
 *
 * The lender _checks_ its workers from time to time. A worker is _quiet_ if none of its handlers has started or ended since
 * the last check. A _review_ traces known waits again, and asks again for the tasks that were not available.
 *
 * LND1. A loan starts only if it fits beside the worker's other loans and its handlers that do not wait.
 * LND2. A loan ends with its attempt. The root counts it as a claim, and assigns nothing until the slots are free again.
 */
import { isManual, pollAt } from "../../base/time/manual-clock.js";
import type { RemoteBoard } from "../client/task-board.js";
import type { Follower, WaitObserver } from "../creator/task-follower.js";
import { CheckTimer } from "./check-timer.js";
import { releaseFrame, takeFrame } from "./handler-frames.js";
import { HandlerWaits } from "./handler-waits.js";
import type { HeldTask, Holder, Loan, SlotAccount } from "./slot-account.js";

/** The checks become rarer while nothing changes, because a handler may rightly wait for hours. */
const CHECK_MIN_MS = 25;
const CHECK_MAX_MS = 10_000;
/** How often tasks that were not available are tried again, at most. */
const REVIEW_MS = 1_000;
/** How many tasks one worker asks for in vain before it waits for the next check. */
const MISSES_MAX = 64;

export class SlotLender implements WaitObserver {
  readonly #board: RemoteBoard;
  /** By the name of each one's frame. */
  readonly #holders = new Map<string, Holder>();
  readonly #waits = new HandlerWaits((frame) => this.#holders.get(frame));
  readonly #timer: CheckTimer;
  /** The pause before the first check after a change. A test's date stands still while its handlers wait. */
  readonly #firstDelayMs: number;
  #delayMs = 0;
  #reviewedAtMs = -Infinity;
  #hasChanged = false;
  #isChecking = false;
  #hasEndedLoan = false;

  constructor(board: RemoteBoard) {
    this.#board = board;
    this.#timer = new CheckTimer(board.clock);
    this.#firstDelayMs = isManual(board.clock) ? 0 : CHECK_MIN_MS;
  }

  /** Call it before a handler starts, and `ended` afterwards. */
  started(account: SlotAccount, task: HeldTask, cost: number): Holder {
    const holder: Holder = { task, cost, account, frame: takeFrame(), waits: 0 };
    this.#holders.set(holder.frame.name, holder);
    account.holders.add(holder);
    account.isQuiet = false;
    this.#changed();
    return holder;
  }

  ended(holder: Holder): void {
    this.dismiss(holder);
    releaseFrame(holder.frame);
  }

  /** Stops counting a handler. One that was given up keeps its frame until `ended`, because traces still show it. */
  dismiss(holder: Holder): void {
    const { account, frame } = holder;
    this.#holders.delete(frame.name);
    account.holders.delete(holder);
    account.isQuiet = false;
    this.#changed();
  }

  waitBegan(wait: Follower): void {
    if (this.#holders.size === 0) return;
    this.#waits.add(wait);
    this.#changed();
  }

  waitEnded(wait: Follower): void {
    if (this.#waits.delete(wait) && this.#waits.size === 0) this.#changed();
  }

  #changed(): void {
    this.#hasChanged = true;
    if (this.#timer.isSet && this.#delayMs <= this.#firstDelayMs) return;
    this.#timer.clear();
    this.#planCheck();
  }

  #planCheck(): void {
    if (this.#isChecking || this.#holders.size === 0 || this.#waits.size === 0) return;
    const { clock } = this.#board;
    const followsChange = this.#delayMs === this.#firstDelayMs;
    this.#delayMs = this.#hasChanged
      ? this.#firstDelayMs
      : Math.min(CHECK_MAX_MS, Math.max(CHECK_MIN_MS, 2 * this.#delayMs));
    // A test's date may jump after any pause, so a review cannot be left for later.
    const mustReview = isManual(clock) && !this.#hasChanged;
    this.#timer.set(() => void this.#check(mustReview), this.#delayMs);
    if (mustReview && followsChange) pollAt(clock);
  }

  async #check(mustReview = false): Promise<void> {
    if (this.#isChecking) return;
    this.#timer.clear();
    this.#isChecking = true;
    this.#hasChanged = false;
    try {
      this.#hasEndedLoan = false;
      await this.#lendWhereStuck(mustReview);
      while (this.#hasEndedLoan) {
        this.#hasEndedLoan = false;
        await this.#lendWhereStuck(false);
      }
    } finally {
      this.#isChecking = false;
      this.#planCheck();
    }
  }

  async #lendWhereStuck(mustReview: boolean): Promise<void> {
    const nowMs = this.#board.clock.now();
    const accounts = [...new Set(Array.from(this.#holders.values(), ({ account }) => account))];
    const stuck = accounts.filter((account) => mustReview || mayBeStuck(account, nowMs));
    for (const account of accounts) this.#markQuiet(account, nowMs);
    if (stuck.length === 0) return;
    if (mustReview || nowMs - this.#reviewedAtMs >= REVIEW_MS) {
      this.#reviewedAtMs = nowMs;
      for (const account of accounts) account.tried = new WeakSet();
      await this.#waits.review();
    }
    await this.#waits.traceNew();
    this.#hasChanged ||= this.#waits.hasUntraced;
    for (const account of stuck) await this.#lend(account);
  }

  /** Begins a worker's quiet time. The next check follows soon, to see whether it has lasted. */
  #markQuiet(account: SlotAccount, nowMs: number): void {
    if (account.isQuiet) return;
    account.isQuiet = true;
    account.quietSinceMs = nowMs;
    this.#hasChanged = true;
  }

  async #lend(account: SlotAccount): Promise<void> {
    let misses = 0;
    for (const [wait, owner] of this.#waits.owned) {
      if (account.tried.has(wait) || account.unable.has(wait) || account.loans.has(wait.id)) continue;
      if (!owner.account.holders.has(owner)) continue;
      const { room } = account;
      if (room <= 0 || misses === MISSES_MAX || !account.hasWaiter) return;
      account.tried.add(wait);
      const loan = await account.worker.borrow(wait.id, room);
      if (loan === "never") account.unable.add(wait);
      if (typeof loan === "string") misses += 1;
      else void this.#follow(account, wait, loan);
    }
  }

  async #follow(account: SlotAccount, wait: Follower, { cost, ended }: Loan): Promise<void> {
    account.loans.set(wait.id, cost);
    await ended;
    account.loans.delete(wait.id); // LND2
    // Its handler is about to go on, and needs the slot back. If the task is retried instead, a review finds that.
    this.#waits.disown(wait);
    this.#hasEndedLoan = true;
    this.#delayMs = this.#firstDelayMs;
    await this.#check();
  }
}

/** A worker whose handlers keep ending pays for no trace. One with a free slot can only lack room for a costly task. */
function mayBeStuck(account: SlotAccount, nowMs: number): boolean {
  if (account.isFull) return account.isQuiet || account.hasWaiter;
  return account.isQuiet && nowMs - account.quietSinceMs >= REVIEW_MS;
}
