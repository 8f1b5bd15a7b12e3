/** On Windows and its drives, a virus scanner or a reader that has a file open blocks renames of it and over it. */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { sleep } from "../../base/async/sleep.js";
import { codeOf } from "../../base/mishaps.js";
import { realClock } from "../../base/time/real-clock.js";

const BLOCKED: ReadonlySet<string> = new Set(["EPERM", "EACCES", "EBUSY"]);
const DELAY_MIN_MS = 10;
const DELAY_MAX_MS = 200;
const TIMEOUT_MS = 3_000;

/** Whether another program may be the cause. Missing permissions give the same codes. */
export function isBlocked(error: unknown): boolean {
  return BLOCKED.has(codeOf(error));
}

/** Repeats an access to a file while it is blocked, and rejects with the last error after `timeoutMs`. */
export async function retryWhileBlocked<Result>(
  access: () => Promise<Result>,
  timeoutMs: number = TIMEOUT_MS,
): Promise<Result> {
  const deadlineMs = realClock.now() + timeoutMs;
  for (let failures = 0; ; failures++) {
    try {
      return await access();
    } catch (error) {
      if (!isBlocked(error) || realClock.now() >= deadlineMs) throw error;
    }
    await sleep(realClock, exponentialDelayMs(DELAY_MIN_MS, DELAY_MAX_MS, failures));
  }
}
