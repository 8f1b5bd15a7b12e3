/**
 * Paces the polls for waiting work of all parts that share a pool. A part waits with `next`, asks with `ask`, and calls
 * `stayActive` at any sign of work.
 *
 * PWP1. For a minute after such a sign, each part polls four times a second with a statement of its own. After that the
 *       poll is quiet: the parts ask once a second, in one statement.
 * PWP2. If that statement fails or is slow, each part asks by itself at once, and the poll is active again. So one part's
 *       trouble delays the others by `SHARED_TIMEOUT_MS` at most, once a minute.
 * PWP3. A process that changes runs may leave them to another, so it has the others stay active too, if it can reach them.
 */
import { deadlineOf } from "../async/deadline.js";
import { onAbort } from "../shared-listeners.js";
import type { Timer } from "../time/clock.js";
import { realClock } from "../time/real-clock.js";
import type { SqlPool } from "./session.js";

/** The part of `Database` that runs the shared statement. */
interface Runner {
  rows(statement: string, values: unknown[], onSend: undefined, signal: AbortSignal): Promise<unknown[]>;
}

export interface PollQuestion {
  readonly database: Runner;
  /** SQL of the type `json`, which is never null. */
  readonly expression: string;
  readonly values: unknown[];
  /** Runs a statement with these values for this part only. */
  readonly alone: (statement: string) => Promise<unknown[]>;
}

interface WaitingQuestion extends PollQuestion {
  /** Receives the answer of the shared statement, or undefined if the part is to ask by itself. */
  readonly settle: (answer: unknown) => void;
}

export const POLL_MS = 250;
export const QUIET_POLL_MS = 1_000;
const ACTIVE_MS = 60_000;
const SHARED_TIMEOUT_MS = 500;

const byPool = new WeakMap<SqlPool, WorkPoll>();

/** Returns the poll that all users of the application's pool share, or a new one for a pool of our own. */
export function workPollOf(pool: SqlPool | undefined): WorkPoll {
  if (pool === undefined) return new WorkPoll();
  const poll = byPool.get(pool) ?? new WorkPoll();
  byPool.set(pool, poll);
  return poll;
}

export class WorkPoll {
  /** How long it stays active after a sign of work, in milliseconds. */
  activeMs = ACTIVE_MS;
  /** Each has the other replicas of one application call `stayActive`. */
  readonly announcers = new Set<() => void>();
  readonly #waiters = new Set<() => void>();
  readonly #questions: WaitingQuestion[] = [];
  #timer: Timer | null = null;
  #dueMs = Infinity;
  #workMs = realClock.now();
  #announcedMs = -Infinity;

  /** Whether the poll is quiet after this time, unless there is work before. */
  isQuietIn(delayMs: number): boolean {
    return realClock.now() + delayMs >= this.#workMs + this.activeMs;
  }

  stayActive(): void {
    this.#workMs = realClock.now();
    if (this.#timer !== null && this.#dueMs > this.#workMs + POLL_MS) this.#schedule();
  }

  /** As `stayActive`, also for the other replicas (PWP3). */
  announceWork(): void {
    this.stayActive();
    if (this.#workMs - this.#announcedMs < this.activeMs / 2) return;
    this.#announcedMs = this.#workMs;
    for (const announce of this.announcers) announce();
  }

  /** Resolves when the next poll is due, or the signal aborts. */
  next(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        unsubscribe();
        this.#waiters.delete(end);
        if (this.#waiters.size === 0) this.#clearTimer();
        resolve();
      };
      const unsubscribe = onAbort(signal, end);
      this.#waiters.add(end);
      if (this.#timer === null) this.#schedule();
    });
  }

  /** Returns the value of the question's expression. It rejects only with an error of `alone`. */
  async ask<Answer>(question: PollQuestion): Promise<Answer> {
    const shared = this.isQuietIn(0) ? await this.#share(question) : undefined;
    return (shared ?? (await question.alone(`select (${question.expression})::text as json`))[0]) as Answer;
  }

  #schedule(): void {
    this.#clearTimer();
    const delayMs = this.isQuietIn(0) ? QUIET_POLL_MS : POLL_MS; // PWP1
    this.#dueMs = realClock.now() + delayMs;
    this.#timer = realClock.setTimeout(() => this.#waiters.forEach((end) => end()), delayMs);
  }

  #clearTimer(): void {
    if (this.#timer !== null) realClock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #share(question: PollQuestion): Promise<unknown> {
    if (this.#questions.length === 0) realClock.defer(() => void this.#answer(this.#questions.splice(0)));
    return new Promise((settle) => this.#questions.push({ ...question, settle }));
  }

  async #answer(questions: readonly WaitingQuestion[]): Promise<void> {
    // The question with the most values renews a lease. As the last, it holds no row lock while another is slow.
    const ordered = questions.toSorted((one, other) => one.values.length - other.values.length);
    const [, second] = ordered;
    const answers = second === undefined ? [] : await this.#askTogether(second.database, ordered);
    for (const [place, { settle }] of ordered.entries()) settle(answers[place]);
  }

  async #askTogether(database: Runner, questions: readonly PollQuestion[]): Promise<readonly unknown[]> {
    const values: unknown[] = [];
    const expressions = questions.map((question) => {
      const offset = values.length;
      values.push(...question.values);
      return question.expression.replaceAll(/\$(\d+)/g, (_, place: string) => `$${offset + Number(place)}`);
    });
    const statement = `select json_build_array(${expressions.join(", ")})::text as json`;
    using deadline = deadlineOf({ timeoutMs: SHARED_TIMEOUT_MS }, { clock: realClock, what: "the poll for work" });
    try {
      const [answers] = await deadline.race(database.rows(statement, values, undefined, deadline.signal));
      return answers as readonly unknown[];
    } catch {
      this.stayActive(); // PWP2
      return [];
    }
  }
}
