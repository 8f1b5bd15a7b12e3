/** Rejects a step that can never run. Every run would skip it, and complete without its work. */
import { deadStepsOf } from "../../../machines/workflows/dead-steps.js";
import type { Workflow } from "../../../machines/workflows/definition.js";
import { InvalidOptionError } from "../../base/errors.js";

/** Also checks the inline child workflows. `workflow` has passed the other checks. @throws InvalidOptionError */
export function rejectDeadSteps(option: string, workflow: Workflow): void {
  if (typeof workflow === "string" || !("steps" in workflow || "length" in workflow)) return;
  const steps = "steps" in workflow ? workflow.steps : workflow;
  const [dead] = deadStepsOf({ steps });
  if (dead !== undefined)
    throw new InvalidOptionError(
      `${option}.steps[${dead}].trigger`,
      "all_success",
      'a rule that joins branches, such as "none_failed"',
      "and the step can never run, because it needs branches that exclude each other",
    );
  for (const { id, workflow: child } of steps)
    if (child !== undefined) rejectDeadSteps(`${option}.steps[${id}].workflow`, child);
}
