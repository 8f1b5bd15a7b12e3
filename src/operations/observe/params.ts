/** The parameters of readings and actions. They come from outside, as JSON or as the texts of a query string. */
import { InvalidOptionError } from "../../base/errors.js";
import { flag, oneOf, record, knownKeys } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";

/** Checks one parameter. @throws InvalidOptionError, InvalidPathError */
export type Param<Value, Taken = Value> = (name: string, given: Taken) => Value;

export type Params = Readonly<Record<string, Param<unknown, never>>>;

export type Checked<Of extends Params> = { readonly [Name in keyof Of]: ReturnType<Of[Name]> };

type GivenFor<Of extends Params> = { readonly [Name in keyof Of]: Parameters<Of[Name]>[1] };
type Needed<Of> = { [Name in keyof Of as undefined extends Of[Name] ? never : Name]: Of[Name] };

/** What callers write: parameters with a default may be left out. */
export type Given<Of extends Params> = Partial<GivenFor<Of>> & Needed<GivenFor<Of>>;

const TEXT_MAX = 1_024;

/** Items of one window, at most. */
export const LIMIT_MAX = 200;

export const param = {
  text: (name: string, given: string): string => {
    if (typeof given === "string" && given.length <= TEXT_MAX) return given;
    throw new InvalidOptionError(name, given, `a string of at most ${TEXT_MAX} characters`);
  },

  path: (name: string, given: string): string => {
    assertPath(name, given);
    return given;
  },

  flag: (name: string, given: boolean | "true" | "false"): boolean =>
    given === "true" || (given !== "false" && flag(name, given)),

  /** Any JSON, which whoever gets it checks. */
  json: (_name: string, given: unknown): unknown => given,

  integer:
    (min = 0, max = Number.MAX_SAFE_INTEGER): Param<number, number | string> =>
    (name, given) => {
      const value = typeof given === "string" && /^\d+$/.test(given) ? Number(given) : given;
      if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
      throw new InvalidOptionError(name, given, `an integer from ${min} to ${max}`);
    },

  oneOf:
    <Word extends string>(words: readonly Word[]): Param<Word, string> =>
    (name, given) =>
      oneOf(name, given as Word, words),

  /** A parameter that is missing or empty has the default. */
  optional:
    <Value, Taken, Default extends Value | undefined = undefined>(
      check: Param<Value, Taken>,
      byDefault?: Default,
    ): Param<Value | NoInfer<Default>, Taken | undefined> =>
    (name, given) =>
      given === undefined || given === "" ? (byDefault as Default) : check(name, given),
} as const;

/** Which part of a long list is read. */
export const WINDOW = {
  offset: param.optional(param.integer(), 0),
  limit: param.optional(param.integer(1, LIMIT_MAX), 50),
};

/** @throws InvalidOptionError, InvalidPathError */
export function checkParams<Of extends Params>(params: Of, given: unknown): Checked<Of> {
  const values = record("params", given as Readonly<Record<string, never>>);
  knownKeys("params", values, Object.keys(params));
  const checked = Object.entries(params).map(([name, check]) => [name, check(name, values[name] as never)]);
  return Object.fromEntries(checked) as Checked<Of>;
}

/** Without what is undefined. */
export function present<Values extends object>(
  values: Values,
): { [Name in keyof Values]?: Exclude<Values[Name], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as never;
}
