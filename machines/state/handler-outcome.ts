/**
 * Decides what the end of a handler means. Tasks, steps, actors' promises and workstreams all call `outcomeOf`, so that a
 * function behaves the same in each. They then apply their own retry policies to a failure.
 */

/** The code of the error that `snooze` returns. */
export const SNOOZED = "TASK_SNOOZED";

/** The fields of an error that affect the outcome. */
export interface HandlerFailure {
  readonly message: string;
  readonly code?: string;
  readonly isFinal?: boolean;
  readonly retryAfterMs?: number;
}

export type HandlerEnd<Failure> =
  | { readonly type: "returned" }
  | { readonly type: "threw"; readonly error: Failure }
  /** The handler returned a value that cannot be stored, and `error` says why. */
  | { readonly type: "unstorable"; readonly error: Failure };

export interface Circumstances {
  /** A stop has aborted a signal that the handler may have used. Many clients then end quietly, with a partial result. */
  readonly isStopped?: boolean;
  /** The runtime may have caused the handler's error, for example by an abort. */
  readonly isInterrupted?: boolean;
  /** A snooze uses an attempt, because the user's retry policy also bounds the polling here. */
  readonly countsSnoozes?: boolean;
  /** Why a snooze uses an attempt, if not because of the user's policy. */
  readonly whyCounted?: string | undefined;
}

export interface FailedOutcome<Failure> {
  readonly type: "failed";
  readonly error: Failure & HandlerFailure;
}

export type HandlerOutcome<Failure> =
  | { readonly type: "completed" }
  /** The work starts again, and uses no attempt. */
  | { readonly type: "handedOver" }
  | { readonly type: "snoozed"; readonly delayMs: number }
  | FailedOutcome<Failure>;

export const RETURNED = { type: "returned" } as const;
const OWN_POLICY = "retry or retriesMax is set; omit it to snooze without limit";
const COMPLETED = { type: "completed" } as const;
const HANDED_OVER = { type: "handedOver" } as const;

export function outcomeOf<Failure extends HandlerFailure>(end: {
  readonly type: "unstorable";
  readonly error: Failure;
}): FailedOutcome<Failure>;
export function outcomeOf<Failure extends HandlerFailure>(
  end: HandlerEnd<Failure>,
  circumstances?: Circumstances,
): HandlerOutcome<Failure>;
export function outcomeOf<Failure extends HandlerFailure>(
  end: HandlerEnd<Failure>,
  { isStopped = false, isInterrupted = false, countsSnoozes = false, whyCounted = OWN_POLICY }: Circumstances = {},
): HandlerOutcome<Failure> {
  if (isStopped) return HANDED_OVER;
  if (end.type === "returned") return COMPLETED;
  const { error } = end;
  if (end.type === "unstorable") {
    // A repeat would pay for the work again, and get the same result.
    const message = `the handler has run, but its result cannot be stored: ${error.message}`;
    return { type: "failed", error: { ...error, message, isFinal: true } };
  }
  if (isInterrupted) return HANDED_OVER;
  if (error.code !== SNOOZED || error.isFinal === true) return { type: "failed", error };
  const delayMs = error.retryAfterMs ?? 0;
  if (!countsSnoozes) return { type: "snoozed", delayMs };
  const message = `snooze(${delayMs}) has used an attempt, because ${whyCounted}`;
  return { type: "failed", error: { ...error, message } };
}
