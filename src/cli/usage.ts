/** Arguments that make no sense: told with a usage line, exit code 2. */
import { parseArgs, type ParseArgsConfig } from "node:util";
import { codeOf } from "../base/mishaps.js";
import { DELAY_MAX_MS } from "../base/option-checks.js";

export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly code = "BAD_ARGUMENTS";
  readonly usage: string;

  constructor(message: string, usage: string) {
    super(message);
    this.usage = usage;
  }
}

/** A command, verb, flag or argument that does not exist. The user may have meant another command. */
export class UnknownArgumentError extends UsageError {}

const UNKNOWN_TO_PARSER: ReadonlySet<string> = new Set([
  "ERR_PARSE_ARGS_UNKNOWN_OPTION",
  "ERR_PARSE_ARGS_UNEXPECTED_POSITIONAL",
]);

export const TEXT = { type: "string" } as const;
export const TEXTS = { type: "string", multiple: true } as const;
export const FLAG = { type: "boolean" } as const;
export const OUTPUT_OPTIONS = { json: FLAG, help: { ...FLAG, short: "h" } } as const;

type Options = NonNullable<ParseArgsConfig["options"]>;
type Config<T extends Options> = { args: string[]; options: T; strict: true; allowPositionals: false };
type Values<T extends Options> = ReturnType<typeof parseArgs<Config<T>>>["values"];

/** @throws UsageError */
export function parseOptions<const T extends Options>(args: readonly string[], options: T, usage: string): Values<T> {
  return explained(usage, () => parseArgs({ args: [...args], options, strict: true, allowPositionals: false }).values);
}

/** Flags, and the words between them. @throws UsageError */
export function parseArguments<const T extends Options>(
  args: readonly string[],
  options: T,
  { usage, wordsMax }: { readonly usage: string; readonly wordsMax: number },
): { readonly flags: Values<T>; readonly words: readonly string[] } {
  const { values, positionals } = explained(usage, () =>
    parseArgs({ args: [...args], options, strict: true, allowPositionals: true }),
  );
  if (positionals.length > wordsMax)
    throw new UnknownArgumentError(`Unexpected argument '${positionals[wordsMax]}'`, usage);
  return { flags: values, words: positionals };
}

function explained<Parsed>(usage: string, parse: () => Parsed): Parsed {
  try {
    return parse();
  } catch (error) {
    // Only the first sentence says what is wrong; the rest is advice for programmers.
    const [message = ""] = (error instanceof Error ? error.message : String(error)).split(". ");
    if (UNKNOWN_TO_PARSER.has(codeOf(error))) throw new UnknownArgumentError(message, usage);
    throw new UsageError(message, usage);
  }
}

/** Returns the exit code. */
export function showHelp(text: string): number {
  console.log(text);
  return 0;
}

/** Returns undefined for a flag that was not given. @throws UsageError */
export function wholeNumber(flag: string, text: string | undefined, usage: string): number | undefined {
  if (text === undefined) return undefined;
  if (/^\s*\d+\s*$/.test(text)) return Number(text);
  throw new UsageError(`--${flag} must be a whole number, got '${text}'`, usage);
}

/** @throws UsageError */
export function timeoutOf(
  flags: { readonly "timeout-ms"?: string | undefined },
  defaultMs: number,
  usage: string,
): number {
  const timeoutMs = wholeNumber("timeout-ms", flags["timeout-ms"], usage) ?? defaultMs;
  if (timeoutMs >= 1 && timeoutMs <= DELAY_MAX_MS) return timeoutMs;
  throw new UsageError(`--timeout-ms must be from 1 to ${DELAY_MAX_MS}, got ${timeoutMs}`, usage);
}

/** Returns the flag for a parameter: `--waits-for` for `waitsFor`. */
export function flagOf(parameter: string): string {
  return `--${parameter.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
