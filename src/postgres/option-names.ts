/** Checks an options object that may hold a password, so that the error keeps none of its values. */
import { InvalidOptionError } from "../errors.js";
import { known } from "../option-checks.js";

/** @throws InvalidOptionError */
export function checkOptionNames(options: unknown, names: readonly string[]): void {
  if (typeof options !== "object" || options === null || Array.isArray(options) || options instanceof URL)
    throw new InvalidOptionError("options", typeof options, "a plain object, such as { connectionString }");
  known("options", Object.fromEntries(Object.keys(options).map((name) => [name, undefined])), names);
}
