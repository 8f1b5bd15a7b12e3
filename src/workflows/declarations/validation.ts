/** Applies the optional Standard Schemas of a declaration. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { invalidData } from "../../base/data-checks.js";
import { InvalidOptionError } from "../../base/errors.js";
import { assertSchema } from "../../tree/node/options/commands.js";
import { validate } from "../../tree/node/options/schema-issues.js";
import { propertyOf } from "../../base/mishaps.js";

export interface Schemas {
  readonly input: StandardSchemaV1 | null;
  readonly output: StandardSchemaV1 | null;
}

/** Returns the schemas of what `operation()` returned. @throws InvalidOptionError for anything else */
export function schemasOf(signature: Schemas): Schemas {
  if (propertyOf(signature, "input") === undefined || propertyOf(signature, "output") === undefined)
    throw new InvalidOptionError("operation", signature, "what operation() returns");
  const { input, output } = signature;
  if (input !== null) assertSchema("operation.input", input);
  if (output !== null) assertSchema("operation.output", output);
  return { input, output };
}

/** Validates an argument of a call. @throws InvalidOptionError */
export function validateArgument(option: string, schema: StandardSchemaV1 | null, value: unknown): Promise<unknown> {
  return validate(schema, value, (issues) => invalidData(option, value, `valid by its schema (${issues})`));
}
