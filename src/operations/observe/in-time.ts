/** Services wait for their host without end; people do not. */
import { WaitTimeoutError } from "../../base/errors.js";
import type { Client } from "../../nodes/client.js";
import { Deadline } from "../../base/async/deadline.js";
import { codeOf } from "../../base/mishaps.js";
import type { Source } from "./source.js";

/** Ends the wait, not the work. @throws WaitTimeoutError, the signal's reason */
export function inTime<Value>(source: Source, what: string, answer: Promise<Value>, why = whyLate): Promise<Value> {
  const { endpoint, within } = source;
  const timedOut = (): Error => new WaitTimeoutError(what, within.timeoutMs, why(source));
  const deadline = new Deadline({ clock: endpoint.clock, ...within, timedOut });
  return deadline.race(answer).finally(() => deadline.close());
}

/** For a question whose answer is only an extra. A silent node then leaves time for the rest of the reading or action. */
export function briefly<Asker extends Pick<Source, "within">>(asker: Asker, leftMs = asker.within.timeoutMs): Asker {
  const timeoutMs = Math.max(1, Math.ceil(leftMs / 10));
  return { ...asker, within: { ...asker.within, timeoutMs } };
}

/** How long an overdue action is followed, if it reports no progress. */
const OUTCOME_MS = 300_000;

/** For the call that makes an action's change: it must not end while an operator still waits for its outcome. */
export function untilOutcome({ within, onOverdue }: Pick<Source, "within" | "onOverdue">): Source["within"] {
  return onOverdue === undefined ? within : { ...within, timeoutMs: Math.max(within.timeoutMs, OUTCOME_MS) };
}

interface ProgressWatch {
  /** The source to give to the action. */
  readonly source: Source;
  /** As `inTime`, but a timeout during which the action reported progress is followed by another one. */
  inTime<Value>(what: string, answer: Promise<Value>): Promise<Value>;
}

export function watchProgress(source: Source): ProgressWatch {
  let hasProgressed = false;
  const onProgress: Source["onProgress"] = (progress) => {
    hasProgressed = true;
    source.onProgress?.(progress);
  };
  let waitsFor = "";
  const onWaiting = (reason: string): void => void (waitsFor = reason);
  const why = (): string => waitsFor || whyLate(source);
  const wait = <Value>(what: string, answer: Promise<Value>): Promise<Value> =>
    inTime({ ...source, within: untilOutcome(source) }, what, answer, why).catch((error: unknown) => {
      if (!hasProgressed || codeOf(error) !== "WAIT_TIMED_OUT") throw error;
      hasProgressed = false;
      return wait(what, answer);
    });
  return { source: { ...source, onWaiting, ...(source.onProgress && { onProgress }) }, inTime: wait };
}

export function whyLate({ endpoint, root }: Source): string {
  const isCutOff = (endpoint as Partial<Client>).connected === false;
  return isCutOff
    ? `the root ${root} cannot be reached`
    : `is the root ${root} running, and can it reach its log? If so, look for a slow or blocked query`;
}
