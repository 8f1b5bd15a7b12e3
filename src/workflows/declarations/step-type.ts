/** Declares a type of step: its name, input, result and errors, for the workflows that use it and for its executor. */
import type { Signature } from "../../tree/node/options/operation.js";
import { validate } from "../../tree/node/options/schema-issues.js";
import { callable } from "../../base/option-checks.js";
import { checkName } from "../definition/json.js";
import type { Executors } from "../execution/agents.js";
import type { Executor, StepContext } from "../execution/executor.js";
import { type Schemas, schemasOf } from "./validation.js";

/** The executor of a declared step type. */
export type TypedExecutor<Input, Result> = (context: StepContext<Input>) => Result | PromiseLike<Result>;

/** A type of step, as `stepType` declares it. */
export interface StepType<Input, Output, Taken = Input, Returned = Output, Errors = unknown> extends Signature<
  Input,
  Output,
  Taken,
  Returned,
  Errors
> {
  /** The `type` of the steps that use it. */
  readonly name: string;
  /**
   * Gives the type its executor. Spread the result into `executors` of `workflows`, or into those of `serveSteps` or
   * `workSteps`. An input or a result that breaks the type's schemas fails the step, without a retry, with the code
   * `INVALID_INPUT` or `INVALID_RESULT`.
   */
  implement(executor: TypedExecutor<Taken, Returned>): Executors;
}

/**
 * Declares a type of step for `workflow(…).step(…)`. The workflow and the process that has the executor import the
 * same value.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const charge = stepType("charge", operation<{ cents: number }, { paymentId: string }>());
 * workflows(node, { executors: { ...charge.implement(({ input }) => ({ paymentId: `pay-${input.cents}` })) } });
 * ```
 */
export function stepType<Input, Output, Taken, Returned, Errors>(
  name: string,
  signature: Signature<Input, Output, Taken, Returned, Errors>,
): StepType<Input, Output, Taken, Returned, Errors> {
  const schemas = schemasOf(signature);
  return {
    name: checkName("name", name),
    ...schemas,
    implement: (executor) => ({ [name]: validating(schemas, callable("executor", executor) as Executor) }),
  };
}

function validating({ input, output }: Schemas, executor: Executor): Executor {
  if (input === null && output === null) return executor;
  return async (context) => {
    const invalid = (code: string, what: string) => (issues: string) =>
      Object.assign(new Error(`the ${what} of step ${context.stepId} is invalid: ${issues}`), {
        name: "ExecutionError",
        code,
        isFinal: true,
      });
    // The context belongs to this attempt alone, and a copy would lose its getters.
    Object.assign(context, { input: await validate(input, context.input, invalid("INVALID_INPUT", "input")) });
    return validate(output, await executor(context), invalid("INVALID_RESULT", "result"));
  };
}
