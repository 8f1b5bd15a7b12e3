/** How the parts of the workstreams wait. */
import { WaitTimeoutError } from "../../errors.js";
import { abortSignal, delay, known, record } from "../../option-checks.js";
import { onAbort } from "../../shared-listeners.js";
import type { Clock } from "../../time/clock.js";

export interface WorkstreamWaitOptions {
  /** How long to wait, milliseconds. @default without limit */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** A notice may overtake the answer that announces it: so listen first, then ask. */
export class Bell {
  #next: Promise<void> | null = null;
  #ring = (): void => {};

  next(): Promise<void> {
    return (this.#next ??= new Promise((resolve) => (this.#ring = resolve)));
  }

  ring(): void {
    this.#next = null;
    this.#ring();
  }
}

/** Runs jobs one after the other: proposals that are under way together may be decided in any order. */
export class Turnstile {
  #last: Promise<unknown> = Promise.resolve();

  pass<Value>(job: () => Promise<Value>): Promise<Value> {
    const done = this.#last.then(job);
    this.#last = done.catch(() => {});
    return done;
  }
}

/** As `onAbort`, also if it has aborted already. */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  if (!signal.aborted) return onAbort(signal, callback);
  callback();
  return () => {};
}

export function unlessAborted<Value>(promise: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const forget = whenAborted(signal, () => reject(signal.reason as Error));
    void promise.then(resolve, reject).finally(forget);
  });
}

interface Wait {
  readonly clock: Clock;
  /** Ends it, too. */
  readonly signal?: AbortSignal;
  readonly what: string;
  readonly why?: () => string;
}

/** A user's timeout and signal as one signal, which is handed down to whatever the wait consists of. @throws InvalidOptionError */
export function deadlineOf(options: WorkstreamWaitOptions, wait: Wait): Disposable & { readonly signal: AbortSignal } {
  known("options", record("options", options), ["timeoutMs", "signal"]);
  const { timeoutMs, signal } = options;
  if (signal !== undefined) abortSignal("signal", signal);
  const controller = new AbortController();
  const timeOut = (): void => controller.abort(new WaitTimeoutError(wait.what, timeoutMs ?? 0, wait.why?.()));
  const timer = timeoutMs === undefined ? null : wait.clock.setTimeout(timeOut, delay("timeoutMs", timeoutMs));
  const forgets = [signal, wait.signal].map((each) => each && whenAborted(each, () => controller.abort(each.reason)));
  const close = (): void => {
    if (timer !== null) wait.clock.clearTimeout(timer);
    for (const forget of forgets) forget?.();
  };
  return { signal: controller.signal, [Symbol.dispose]: close };
}

/** Does the job again and again, with a pause before each time, until the signal aborts. The job must not reject. */
export function repeat(
  job: () => Promise<void>,
  { clock, everyMs, signal }: { readonly clock: Clock; readonly everyMs: number; readonly signal: AbortSignal },
): void {
  const run = async (): Promise<void> => {
    await job();
    if (!signal.aborted) timer = clock.setTimeout(() => void run(), everyMs);
  };
  let timer = clock.setTimeout(() => void run(), everyMs);
  whenAborted(signal, () => clock.clearTimeout(timer));
}
