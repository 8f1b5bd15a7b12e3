/** Decides when a timer, message or invocation that has not succeeded runs again. `testActor` predicts with it too. */
import { type HandlerEnd, outcomeOf } from "../../../../machines/state/handler-outcome.js";
import { retryDelayMs, type RetryPolicy, type StepError } from "../../../../machines/workflows/retry.js";

export interface AttemptRules {
  readonly policy: RetryPolicy;
  readonly countsSnoozes: boolean;
  /** The failures before this end. */
  readonly failures: number;
  /** In [0, 1). */
  readonly random: number;
}

export interface NextAttempt {
  readonly failures: number;
  /** Null if the actor is to be paused. */
  readonly delayMs: number | null;
  readonly message: string;
}

export function nextAttempt(end: Extract<HandlerEnd<StepError>, { error: unknown }>, rules: AttemptRules): NextAttempt {
  const outcome = outcomeOf(end, rules);
  if (outcome.type === "snoozed")
    return { failures: rules.failures, delayMs: outcome.delayMs, message: end.error.message };
  const { error } = outcome.type === "failed" ? outcome : end;
  const failures = rules.failures + 1;
  const delayMs = retryDelayMs(rules.policy, { error, failures, random: rules.random });
  return { failures, delayMs, message: error.message };
}
