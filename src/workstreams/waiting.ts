/** How the parts of the workstreams wait. */
import { whenAborted } from "../base/async/abort.js";
import type { Clock } from "../base/time/clock.js";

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
