/**
 * Starts a committed task without waiting for the root's poll. A `NOTIFY` in the user's transaction would take a lock
 * that all commits share. So the creating node watches for the transaction's end, and then asks the root about the
 * task, which makes the root read the inbox.
 *
 * This is only a shortcut: the poll finds the task if the transaction is slow, the node is busy, or anything fails.
 */
import { sleep } from "../../base/async/sleep.js";
import type { RemoteBoard } from "../client/task-board.js";

/** The pauses before the checks whether a transaction has ended. Together they last about as long as a poll's pause. */
const CHECK_PAUSES_MS = [5, 10, 20, 40, 80, 160];
/** An announcement costs several statements. Above this many tasks a second, one poll for all of them is cheaper. */
const QUIET_TASKS_MAX = 6;
const RATE_WINDOW_MS = 1_000;
const ROOT_TIMEOUT_MS = 1_000;

export class CommitAnnouncer {
  readonly #board: RemoteBoard;
  readonly #ended: AbortSignal;
  /** When the latest tasks were created, oldest first. */
  readonly #createdMs: number[] = [];
  /** The transactions that are being watched. The root reads all their tasks when it is asked about one. */
  readonly #watched = new Set<unknown>();

  constructor(board: RemoteBoard, ended: AbortSignal) {
    this.#board = board;
    this.#ended = ended;
  }

  /** Call it with each task that was written in a transaction. */
  created(id: string, transaction: unknown, hasEnded: () => Promise<boolean>): void {
    const isQuiet = this.#countTask() <= QUIET_TASKS_MAX;
    if (!isQuiet || this.#watched.has(transaction)) return;
    void this.#announce(id, transaction, hasEnded).catch(() => {});
  }

  /** Records a task, and returns the number of recent ones, up to one more than `QUIET_TASKS_MAX`. */
  #countTask(): number {
    const nowMs = this.#board.clock.now();
    if (this.#createdMs.length > QUIET_TASKS_MAX) this.#createdMs.shift();
    this.#createdMs.push(nowMs);
    return this.#createdMs.filter((createdMs) => createdMs > nowMs - RATE_WINDOW_MS).length;
  }

  async #announce(id: string, transaction: unknown, hasEnded: () => Promise<boolean>): Promise<void> {
    this.#watched.add(transaction);
    const endedSoon = await this.#endsSoon(hasEnded).finally(() => this.#watched.delete(transaction));
    if (!endedSoon) return;
    const describe = (until?: AbortSignal): Promise<unknown> => this.#board.ask({ type: "task.describe", id }, until);
    await this.#board.within({ timeoutMs: ROOT_TIMEOUT_MS }, describe);
  }

  async #endsSoon(hasEnded: () => Promise<boolean>): Promise<boolean> {
    for (const pauseMs of CHECK_PAUSES_MS) {
      await sleep(this.#board.clock, pauseMs, this.#ended);
      if (this.#ended.aborted) return false;
      if (await hasEnded()) return true;
    }
    return false;
  }
}
