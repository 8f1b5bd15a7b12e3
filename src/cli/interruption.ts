import { afterRepeats, ignoreRepeats } from "../base/repeated-signals.js";

/** What a command does when it is interrupted. */
export interface Interruption {
  readonly signal: AbortSignal;
  /** What the process is to end with after it. */
  readonly exitCode: () => number;
  /** Signals do again what they do anyway. */
  readonly end: () => void;
}

const EXIT_CODES = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

/** Signals end a command in order; one that comes over a second later ends it at once. */
export function interruptible(): Interruption {
  const controller = new AbortController();
  let exitCode = 1;
  let isRepeatOver = false;
  const interrupt = (signal: keyof typeof EXIT_CODES): void => {
    if (isRepeatOver) process.exit(exitCode);
    if (controller.signal.aborted) return;
    // The repeat may also arrive after `end`.
    ignoreRepeats(signal);
    afterRepeats(() => (isRepeatOver = true));
    exitCode = EXIT_CODES[signal];
    controller.abort(new Error(`interrupted by ${signal}`));
  };
  const signals = Object.keys(EXIT_CODES);
  for (const signal of signals) process.on(signal, interrupt);
  const end = (): void => {
    for (const signal of signals) process.off(signal, interrupt);
  };
  return { signal: controller.signal, exitCode: () => exitCode, end };
}
