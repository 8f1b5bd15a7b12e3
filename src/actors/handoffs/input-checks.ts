/** Checks what a machine gives to a task or workflow, within the step that starts it. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { invalidData } from "../../base/data-checks.js";
import { InvalidOptionError } from "../../base/errors.js";
import { describeIssues } from "../../tree/node/options/schema-issues.js";
import { record, knownKeys } from "../../base/option-checks.js";
import type { AllNames } from "../../base/option-names.js";

/** Options for all invocations, or a function that makes them from the input of one. */
export type OptionsFor<Options, Input> = Options | ((input: Input) => Options);

/** A step cannot wait, so an asynchronous schema is left to the service. @throws InvalidOptionError */
export function checkInputNow(what: string, schema: StandardSchemaV1 | null, input: unknown): void {
  const result = schema?.["~standard"].validate(input);
  if (result === undefined) return;
  if ("then" in result) return void result.then(undefined, () => {});
  if (result.issues !== undefined)
    throw invalidData("input", input, `valid for ${what} (${describeIssues(result.issues)})`);
}

/** @throws InvalidOptionError, what the function throws */
export function optionsFor<Options extends object, Name extends string = never>(
  given: OptionsFor<Options, never>,
  input: unknown,
  names?: AllNames<Options, Name>,
): Options {
  const options = record("options", typeof given === "function" ? given(input as never) : given);
  if ("then" in options) throw new InvalidOptionError("options", options, "an object, not a promise");
  if (names !== undefined) knownKeys("options", options, names);
  return options;
}
