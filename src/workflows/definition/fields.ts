/** Objects whose fields each have a rule. */
import { DURATION_MAX_MS } from "../../../machines/workflows/times.js";
import { InvalidOptionError } from "../../base/errors.js";
import { list, oneOf, record, knownKeys } from "../../base/option-checks.js";
import type { Covering, NameOf } from "../../base/option-names.js";

/** @throws InvalidOptionError */
export type Check = (option: string, value: never) => unknown;

/** Compiles only for a value whose type has no other fields than `Name`. */
type FieldsCheck<Name extends string> = <Value extends object>(
  option: string,
  value: Value & Covering<NameOf<Value>, Name>,
) => void;

/** The check of an object that has no other fields than these. Those that are undefined are not checked, unless they are `required`. */
export function fields<Name extends string>(
  table: Readonly<Record<Name, Check>>,
  required: readonly string[] = [],
): FieldsCheck<Name> {
  const checks: Readonly<Record<string, Check>> = table;
  return (option: string, value: object): void => {
    const given = record(option, value) as Readonly<Record<string, never>>;
    const prefix = option === "options" ? "" : `${option}.`;
    for (const field of required) if (given[field] === undefined) checks[field]?.(prefix + field, undefined as never);
    for (const field of Object.keys(given)) {
      if (!Object.hasOwn(checks, field)) knownKeys(option, given, Object.keys(checks));
      if (given[field] !== undefined) checks[field]?.(prefix + field, given[field]);
    }
  };
}

export function listOf(check: Check, lengthMax = Infinity): Check {
  return (option, value: readonly never[]) => {
    if (list(option, value).length > lengthMax)
      throw new InvalidOptionError(`${option}.length`, value.length, `at most ${lengthMax}`);
    for (const [place, each] of value.entries()) check(`${option}[${place}]`, each);
  };
}

export function words(...allowed: readonly string[]): Check {
  return (option, value: string) => oneOf(option, value, allowed);
}

export function rule(text: string, holds: (value: never) => boolean): Check {
  return (option, value) => {
    if (!holds(value)) throw new InvalidOptionError(option, value, text);
  };
}

export function between(min: number, max: number): Check {
  return rule(
    `a number from ${min} to ${max}`,
    (value: number) => typeof value === "number" && value >= min && value <= max,
  );
}

export const duration = between(0, DURATION_MAX_MS);
export const count = rule("an integer >= 0", (value: number) => Number.isSafeInteger(value) && value >= 0);
export const anything: Check = () => {};
