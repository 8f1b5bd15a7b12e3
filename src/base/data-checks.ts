/** Rejects users' data, such as an input or a result. Unlike an option, the value is not quoted: it is only the error's `value`. */
import { shapeOf } from "../../machines/state/value-shape.js";
import { InvalidOptionError } from "./errors.js";

/** Returns the error for data that breaks a rule. */
export function invalidData(name: string, value: unknown, rule: string): InvalidOptionError {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return new InvalidOptionError(name, value, rule, `got ${isObject ? "an object" : shapeOf(value)}`);
}

/** Returns the data if it is an object with fields. @throws InvalidOptionError */
export function dataRecord<Data extends object>(name: string, value: Data): Data {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  throw invalidData(name, value, "an object");
}
