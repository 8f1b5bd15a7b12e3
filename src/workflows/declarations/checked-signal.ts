/** A signal's value that a typed call has validated. It is not validated again, because a schema may transform it. */
import type { WorkflowName } from "../../../machines/workflows/definition.js";
import type { Run } from "../../../machines/workflows/run.js";

export class CheckedValue {
  /** The name of the workflow whose schema it has passed. */
  readonly workflow: string;
  readonly value: unknown;

  constructor(workflow: string, value: unknown) {
    this.workflow = workflow;
    this.value = value;
  }
}

/** A signal's value, and the workflow whose schema it has passed, if any. */
export interface SignalValue {
  readonly value: unknown;
  readonly checkedFor: string | null;
}

export function signalValueOf(given: unknown): SignalValue {
  if (given instanceof CheckedValue) return { value: given.value ?? null, checkedFor: given.workflow };
  return { value: given, checkedFor: null };
}

/** Returns the workflow against which the value has yet to be checked, or null. A run without a name has none. */
export function pendingCheck({ plan }: Run, checkedFor: string | null): WorkflowName | null {
  const { name, version } = plan.definition;
  if (name === undefined || name === checkedFor) return null;
  return version === undefined ? { name } : { name, version };
}
