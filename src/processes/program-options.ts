/** The rules that options of programs obey which run in threads and processes of their own. */
import { InvalidOptionError } from "../base/errors.js";
import type { AllNames } from "../base/option-names.js";

/** A misspelt option would silently do nothing. @throws InvalidOptionError, like all below */
export function known<Options extends object, Name extends string>(
  options: Options,
  names: AllNames<Options, Name>,
): void {
  const unknown = Object.keys(options).find((name) => !names.includes(name as Name));
  if (unknown === undefined) return;
  throw new InvalidOptionError(unknown, undefined, `one of ${names.join(", ")}`, "but there is no such option");
}

/** @param of what the options belong to */
export function optionsOf<Options extends object>(of: string, options: Options): Options {
  if (typeof options === "object" && options !== null) return options;
  throw new InvalidOptionError(`${of} options`, options, "an object");
}

export function strings(option: string, value: readonly string[]): string[] {
  checkStrings(option, value, "an array of strings", Array.isArray(value));
  return [...value];
}

/** This process's environment with more. */
export function environment(option: string, value: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  checkStrings(option, value, "an object of strings", isObject);
  if (process.platform !== "win32") return { ...process.env, ...value };
  // Windows ignores the case of names, so `PATH` must replace an inherited `Path`.
  const replaced = new Set(Object.keys(value).map((name) => name.toUpperCase()));
  const inherited = Object.entries(process.env).filter(([name]) => !replaced.has(name.toUpperCase()));
  return { ...Object.fromEntries(inherited), ...value };
}

/** Arguments and variables may hold secrets, so the error names the wrong entry and carries no value. */
function checkStrings(option: string, value: object, rule: string, isCollection: boolean): void {
  if (!isCollection) throw new InvalidOptionError(option, undefined, rule, `got a value of type ${typeOf(value)}`);
  for (const [key, entry] of Object.entries(value)) {
    if (typeof entry === "string") continue;
    throw new InvalidOptionError(option, undefined, rule, `but its entry ${key} has the type ${typeOf(entry)}`);
  }
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}
