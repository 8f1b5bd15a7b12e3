/** Users' code for a step, wherever it runs: what it is given, and what its end means. */
import { outcomeOf } from "../../../machines/state/handler-outcome.js";
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import type { StepDefinition } from "../../../machines/workflows/definition.js";
import type { Values } from "../../../machines/workflows/records.js";
import { WrongStateError } from "../../base/errors.js";
import { codeOf, textOf, toError } from "../../base/mishaps.js";
import { boundedJson, boundedResult, copyValue, shortText } from "../definition/json.js";
import { toStepError } from "../definition/step-error.js";
import type { HandoffMessage, PreviousResult } from "../handoff/schema.js";
import type { UserWrite } from "../state/state-manager.js";

/** What is known of an attempt when it begins. */
export interface Assignment<Input = unknown> {
  readonly runId: string;
  /** `id[name]` for an element of a mapped step. */
  readonly stepId: string;
  /** Its definition; without `map` and `input` where it arrives as a handoff. */
  readonly step: StepDefinition;
  readonly input: Input;
  /** Of its dependencies, in their order; not of the step over which it is mapped. */
  readonly previousResults: readonly PreviousResult[];
  readonly variables: Values;
  /** The `context` with which the run was created. */
  readonly workflowContext: Values;
  /** 1 for the first; attempts that ended with their process are not counted. */
  readonly attempt: number;
  /** Grows with each start of this step: a fencing token. */
  readonly token: number;
  /** For services that ignore duplicates. It is the same in all attempts, and in a re-run after an unknown outcome. */
  readonly idempotencyKey: string;
}

/** What an executor gets. All of it may be taken out of the context. */
export interface StepContext<Input = unknown> extends Assignment<Input> {
  /** The same as a message, as which it has arrived at a node or a worker. */
  readonly handoff: HandoffMessage;
  /**
   * Aborts when its result would not count any more. In the orchestrator's process, `signal.reason.reason` is `timeout`,
   * `cancelled`, `stop` or `takeover`.
   */
  readonly signal: AbortSignal;
  /**
   * Says how far it is, as JSON. Of many in a short time the latest is kept.
   *
   * The value is stored at most once a second, and `get` shows it.
   *
   * @throws UnsupportedPayloadError, InvalidOptionError
   */
  readonly progress: (value: unknown) => void;
  /**
   * Adds a write to the transaction that completes the step: it happens exactly once, and if it fails, the attempt does.
   *
   * @throws InvalidOptionError; WrongStateError at a node or a worker, which have no such transaction
   */
  readonly write: (write: UserWrite) => void;
  /** Ends the step as skipped, by throwing. */
  readonly skip: (reason?: string) => never;
}

/**
 * Runs one attempt: what it returns is the result; what it throws fails the attempt. An error may say `isFinal: true` or
 * `retryAfterMs`.
 *
 * A result is JSON, and may contain dates, bytes and bigints. `undefined` in an array becomes `null`.
 */
export type Executor = { run(context: StepContext): unknown }["run"];

/** What differs with the place at which an executor runs. */
export interface Surroundings extends Pick<StepContext, "handoff" | "signal"> {
  readonly valueBytesMax: number;
  progress(value: unknown): void;
  write(write: UserWrite): void;
}

export async function execute(
  executor: Executor,
  assignment: Assignment,
  surroundings: Surroundings,
): Promise<AttemptOutcome> {
  try {
    return completed(
      assignment.stepId,
      await executor(contextOf(assignment, surroundings)),
      surroundings.valueBytesMax,
    );
  } catch (thrown) {
    if (codeOf(thrown) === SKIPPED) return { status: "skipped", reason: shortText(textOf(thrown)) };
    const outcome: AttemptOutcome = { status: "failed", error: toStepError(thrown) };
    if (toError(thrown) === thrown) thrownErrors.set(outcome, thrown as Error);
    return outcome;
  }
}

/** An outcome is stored and sent, so it has neither the error's class nor its whole stack. */
const thrownErrors = new WeakMap<AttemptOutcome, Error>();

/** Returns the error behind an outcome of `execute` in this process. */
export function thrownErrorOf(outcome: AttemptOutcome): Error | undefined {
  return thrownErrors.get(outcome);
}

/** A result that cannot be kept is not asked for again. */
export function completed(stepId: string, result: unknown, bytesMax: number): AttemptOutcome {
  try {
    return { status: "completed", result: boundedResult(result, bytesMax) };
  } catch (error) {
    return unstorable(stepId, codeOf(error) === "INVALID_OPTION" ? "RESULT_TOO_LARGE" : "INVALID_RESULT", error);
  }
}

export function unstorable(stepId: string, code: string, rejection: unknown): AttemptOutcome {
  const { error } = outcomeOf({ type: "unstorable", error: { message: textOf(rejection) } });
  return failedForGood(code, `step ${stepId}: ${error.message}`);
}

export function timedOut(stepId: string, timeoutMs: number): AttemptOutcome {
  const message = `step ${stepId} took longer than ${timeoutMs} ms (timeoutMs)`;
  return { status: "failed", error: { name: "ExecutionError", code: "TIMED_OUT", message } };
}

export type AbortReason = "timeout" | "cancelled" | "stop" | "takeover";

/** Returns the reason of an executor's signal. */
export function attemptIsOver(stepId: string, reason: AbortReason, why: string): Error {
  return Object.assign(new WrongStateError(`this attempt at step ${stepId} is over: ${why}`), { reason });
}

export function failedForGood(code: string, message: string): AttemptOutcome {
  return { status: "failed", error: { name: "ExecutionError", code, message: shortText(message), isFinal: true } };
}

const SKIPPED = "ft.STEP_SKIPPED";

function skip(reason = "its executor called skip()"): never {
  throw Object.assign(new Error(reason), { code: SKIPPED });
}

type Copied = "step" | "previousResults" | "variables" | "workflowContext";

/**
 * Returns an executor's argument as a plain object, so that `{ ...context }` copies every field. Values are copies, so that
 * an executor cannot change what others get. Large ones are made when they are first read.
 */
function contextOf(assignment: Assignment, surroundings: Surroundings): StepContext {
  const { runId, stepId, attempt, token, idempotencyKey } = assignment;
  const copies: { [Field in Copied]?: Assignment[Field] } = {};
  const copy = <Field extends Copied>(field: Field): Assignment[Field] =>
    (copies[field] ??= copyValue(field, assignment[field]));
  return {
    runId,
    stepId,
    input: copyValue("input", assignment.input),
    attempt,
    token,
    idempotencyKey,
    skip,
    progress: (value: unknown): void =>
      surroundings.progress(boundedJson("progress", value, surroundings.valueBytesMax)),
    write: (write: UserWrite): void => surroundings.write(write),
    get step(): StepDefinition {
      return copy("step");
    },
    get previousResults(): readonly PreviousResult[] {
      return copy("previousResults");
    },
    get variables(): Values {
      return copy("variables");
    },
    get workflowContext(): Values {
      return copy("workflowContext");
    },
    get handoff(): HandoffMessage {
      return surroundings.handoff;
    },
    get signal(): AbortSignal {
      return surroundings.signal;
    },
  };
}
