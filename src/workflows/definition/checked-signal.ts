/** A signal's value that a typed call has validated. It is not validated again, because a schema may transform it. */
import { isSameData } from "../../../machines/state/plain-data.js";
import type { WorkflowDefinition, WorkflowName } from "../../../machines/workflows/definition.js";
import type { Run } from "../../../machines/workflows/run.js";
import { boundedJson } from "./json.js";

export class CheckedValue {
  /** The workflow whose schema it has passed. */
  readonly workflow: WorkflowDefinition;
  readonly value: unknown;
  /** The value before the schema transformed it. */
  readonly original: unknown;

  constructor(workflow: WorkflowDefinition, value: unknown, original: unknown) {
    this.workflow = workflow;
    this.value = value;
    this.original = original;
  }
}

/** A signal's value, and the workflow whose schema it has passed, if any. */
export interface SignalValue {
  readonly value: unknown;
  readonly checkedFor: WorkflowDefinition | WorkflowName | null;
  /** Returns the value for another schema to check. @throws InvalidOptionError if it cannot be stored */
  readonly original: () => unknown;
}

/** @throws InvalidOptionError */
export function signalValueOf(given: unknown, valueBytesMax: number): SignalValue {
  const copy = (value: unknown): unknown => boundedJson("value", value ?? null, valueBytesMax);
  if (given instanceof CheckedValue)
    return { value: copy(given.value), checkedFor: given.workflow, original: () => copy(given.original) };
  const value = copy(given);
  return { value, checkedFor: null, original: () => value };
}

/** Returns the workflow against which the value has yet to be checked, or null. A run without a name has none. */
export function pendingCheck({ plan }: Run, checkedFor: SignalValue["checkedFor"]): WorkflowName | null {
  const { name, version } = plan.definition;
  if (name === undefined) return null;
  if (checkedFor?.name === name && checkedFor.version === version) return null;
  // A declaration that was not defined in this process has no version. `define` gives equal definitions the same one.
  if (checkedFor?.version === undefined && isSameData({ ...checkedFor, version }, plan.definition)) return null;
  return version === undefined ? { name } : { name, version };
}
