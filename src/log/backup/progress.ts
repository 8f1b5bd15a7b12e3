/** The options that every backup and restore takes: progress and a deadline. */
import { type Deadline, deadlineOf, type WaitOptions } from "../../base/async/deadline.js";
import { InvalidOptionError } from "../../base/errors.js";
import { callUser, surface } from "../../base/mishaps.js";
import { callable, record, knownKeys } from "../../base/option-checks.js";
import type { AllNames } from "../../base/option-names.js";
import { realClock } from "../../base/time/real-clock.js";

/** How far a backup or restore has come. Each first reads its source, then writes its target. */
export interface BackupProgress {
  readonly phase: "reading" | "writing";
  /** The bytes that this phase has handled so far. */
  readonly bytes: number;
  /** Null while a running log is read, because its size is not known. */
  readonly totalBytes: number | null;
}

export interface ProgressOptions extends WaitOptions {
  /** Called whenever more has been read or written. */
  readonly onProgress?: (progress: BackupProgress) => void;
}

export interface Operation extends Disposable {
  readonly deadline: Deadline;
  readonly report: (progress: BackupProgress) => void;
}

const OPTIONS = ["onProgress", "timeoutMs", "signal"] as const;

/** Validates the options, of which `more` are the caller's own, and starts the deadline. @throws InvalidOptionError */
export function beginOperation<Options extends ProgressOptions, Name extends string = never>(
  what: string,
  options: Options,
  more: AllNames<Options, Name, (typeof OPTIONS)[number]>,
): Operation {
  knownKeys("options", record("options", options), [...more, ...OPTIONS]);
  const { timeoutMs, signal } = options;
  const onProgress = callable("onProgress", options.onProgress ?? (() => {}));
  signal?.throwIfAborted?.();
  const wait = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal !== undefined && { signal }) };
  const deadline = deadlineOf(wait, { clock: realClock, what });
  return {
    deadline,
    report: (progress) => callUser(onProgress, progress, (thrown) => surface(thrown, "onProgress failed")),
    [Symbol.dispose]: () => deadline.close(),
  };
}

/** @throws InvalidOptionError */
export function filePath(option: string, value: unknown): string {
  if (typeof value !== "string" || value === "") throw new InvalidOptionError(option, value, "a path");
  return value;
}
