/** Validates and quotes the name of a schema. */
import { InvalidOptionError } from "../errors.js";

/** @throws InvalidOptionError */
export function quotedSchema(schema: string): string {
  if (typeof schema === "string" && /^[a-z_][a-z\d_]{0,62}$/.test(schema)) return `"${schema}"`;
  throw new InvalidOptionError("schema", schema, "1 to 63 lowercase letters, digits or _");
}
