/**
 * Bounds a wait by a timeout and an abort signal.
 *
 * Public calls pass their last argument to `withDeadline` or `deadlineOf`, which validate it. A deadline ends the wait,
 * not the work: pass `deadline.signal` to work that can be cancelled.
 */
import { WaitTimeoutError } from "../errors.js";
import { abortSignal, delay, known, record } from "../option-checks.js";
import type { Clock } from "../time/clock.js";
import { setLimit } from "../time/manual-clock.js";
import { isInTestedWork } from "../user-context.js";
import { whenAborted } from "./abort.js";

/** The last argument of a call that can wait. */
export interface WaitOptions {
  /**
   * How long to wait before rejecting with `WaitTimeoutError`, in milliseconds.
   * @default no limit; `commandTimeoutMs` for some reads, such as a machine's `get` and an actor's `history`
   */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Picks the wait options out of a call's other options. */
export function waitOptionsOf({ timeoutMs, signal }: WaitOptions = {}): WaitOptions {
  return { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal !== undefined && { signal }) };
}

export interface DeadlineOptions {
  readonly clock: Clock;
  /** Null means no limit. */
  readonly timeoutMs: number | null;
  readonly signal: AbortSignal | undefined;
  /** Creates the error for an expired timeout. */
  readonly timedOut: () => Error;
}

export class Deadline implements Disposable {
  readonly #cleanups: (() => void)[] = [];
  /** Created on demand: most waits need no signal, and an AbortController is expensive. */
  #controller: AbortController | null = null;
  #reject: (reason: unknown) => void = () => {};
  #onEnd: (() => void) | null = null;
  #isOver = false;
  #reason: unknown;

  /** @throws InvalidOptionError */
  constructor({ clock, timeoutMs, signal, timedOut }: DeadlineOptions) {
    if (signal !== undefined) abortSignal("signal", signal);
    if (timeoutMs !== null) {
      const expire = (): void => this.end(timedOut());
      // A test's own timeout guards against a hang, so `pass` must not use it up.
      const timer = isInTestedWork() ? setLimit(clock, expire, timeoutMs) : clock.setTimeout(expire, timeoutMs);
      this.#cleanups.push(() => clock.clearTimeout(timer));
    }
    if (signal !== undefined) this.follow(signal);
  }

  /** True once the timeout expired, a signal aborted or `end` was called. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Aborts when the deadline is over, with the reason that the wait rejects with. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#isOver) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  /** Calls back when the deadline ends, at far less cost than `signal`. It keeps one callback, until that is forgotten. */
  onEnd(callback: () => void): () => void {
    this.#onEnd = callback;
    return () => void (this.#onEnd = null);
  }

  /** Also ends the wait when this signal aborts. */
  follow(signal: AbortSignal): void {
    if (!this.#isOver) this.#cleanups.push(whenAborted(signal, () => this.end(signal.reason)));
  }

  /** Settles like `promise`, or rejects when the deadline is over. Race one promise at a time. */
  race<Value>(promise: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- the signal's reason is the user's
      if (this.#isOver) reject(this.#reason);
      promise.then(resolve, reject);
    });
  }

  /** Ends the wait now: it rejects with `reason`. Only the first reason counts. */
  end(reason: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reason = reason;
    this.close();
    this.#reject(reason);
    this.#onEnd?.();
    this.#controller?.abort(reason);
  }

  /** Releases the timer and the signal listeners. */
  close(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Describes a wait for its timeout error. */
export interface Wait {
  readonly clock: Clock;
  /** A second signal that ends the wait, such as that of the owning worker. */
  readonly signal?: AbortSignal;
  /** What is awaited, as a noun phrase. */
  readonly what: string;
  /** The likely cause of a timeout, computed when it expires. */
  readonly why?: () => string | undefined;
}

/** Validates a user's `{ timeoutMs, signal }` and starts its deadline. @throws InvalidOptionError */
export function deadlineOf(options: WaitOptions, wait: Wait): Deadline {
  known("options", record("options", options), ["timeoutMs", "signal"]);
  const timeoutMs = options.timeoutMs === undefined ? null : delay("timeoutMs", options.timeoutMs);
  const timedOut = (): Error => new WaitTimeoutError(wait.what, timeoutMs ?? 0, wait.why?.());
  const deadline = new Deadline({ clock: wait.clock, timeoutMs, signal: options.signal, timedOut });
  if (wait.signal !== undefined) deadline.follow(wait.signal);
  return deadline;
}

/**
 * Runs `work` and waits for it within a user's `{ timeoutMs, signal }`. Does not start it if the signal has aborted.
 *
 * @throws InvalidOptionError, WaitTimeoutError, the signal's reason
 */
export async function withDeadline<Value>(
  options: WaitOptions,
  wait: Wait,
  work: (deadline: Deadline) => Promise<Value>,
): Promise<Value> {
  using deadline = deadlineOf(options, wait);
  if (deadline.isOver) deadline.signal.throwIfAborted();
  return await deadline.race(work(deadline));
}
