/** Makes the stand-in of a task or workflow behave as the real one does: it checks its input and result, and wraps its errors. */
import { type HandoffSpec, handoffSpecOf } from "../../actors/kind/handoff-logic.js";
import { ExecutionError, InvalidOptionError, TaskFailedError } from "../../base/errors.js";
import { describeIssues } from "../../tree/node/options/schema-issues.js";
import { retryHintsOf, toStoredError } from "../../statechart/stored-error.js";
import type { InvocationOutcome, StandIn } from "../../actors/statechart/model/stand-ins.js";

/** The id of each task, run and step. */
const ID = "stand-in";

/** Returns the outcomes as the machine gets them. @throws InvalidOptionError, what a function for the options throws */
export function asDelivered(
  { name, logic, input }: StandIn,
  outcomes: readonly InvocationOutcome[],
): readonly InvocationOutcome[] {
  const spec = handoffSpecOf(logic);
  if (spec === undefined) return outcomes;
  spec.prepare(input);
  if (outcomes.some((outcome) => "event" in outcome || "emit" in outcome))
    throw new InvalidOptionError(
      `invocations.${name}`,
      outcomes,
      `a list of { output } and { error }, since a ${spec.type} sends no events`,
    );
  return outcomes.map((outcome) => {
    if ("error" in outcome) return { error: wrapped(spec, outcome.error) };
    return "output" in outcome ? { output: validated(name, spec, outcome.output) } : outcome;
  });
}

/** The model cannot wait for an asynchronous schema, and then takes the output as it is. @throws InvalidOptionError */
function validated(invocation: string, { type, name, output: schema }: HandoffSpec, output: unknown): unknown {
  const result = schema?.["~standard"].validate(output);
  if (result === undefined) return output;
  if ("then" in result) {
    void result.then(undefined, () => {});
    return output;
  }
  if (result.issues === undefined) return result.value;
  const rule = `a valid result of the ${type} ${name} (${describeIssues(result.issues)})`;
  throw new InvalidOptionError(`an output of invocations.${invocation}`, output, rule);
}

function wrapped({ type, name }: HandoffSpec, thrown: unknown): unknown {
  if (thrown instanceof TaskFailedError || thrown instanceof ExecutionError) return thrown;
  const failure = { name: "Error", ...toStoredError(thrown) };
  if (type === "task") {
    const end = { type: "task.ended", id: ID, round: 0, state: "dead", by: null } as const;
    return new TaskFailedError({ ...end, message: failure.message, taskType: name, failure });
  }
  const step = { id: ID, status: "failed", error: { ...failure, ...retryHintsOf(thrown) } };
  return new ExecutionError({ id: ID, name, status: "failed", failed: [ID], steps: { [ID]: step as never } });
}
