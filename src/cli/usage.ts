/** Arguments that make no sense: told with a usage line, exit code 2. */
import { parseArgs, type ParseArgsConfig } from "node:util";

export class UsageError extends Error {
  override readonly name = "UsageError";
  readonly code = "BAD_ARGUMENTS";
  readonly usage: string;

  constructor(message: string, usage: string) {
    super(message);
    this.usage = usage;
  }
}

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
  if (positionals.length > wordsMax) throw new UsageError(`Unexpected argument '${positionals[wordsMax]}'`, usage);
  return { flags: values, words: positionals };
}

function explained<Parsed>(usage: string, parse: () => Parsed): Parsed {
  try {
    return parse();
  } catch (error) {
    // Only the first sentence says what is wrong; the rest is advice for programmers.
    const [message = ""] = (error instanceof Error ? error.message : String(error)).split(". ");
    throw new UsageError(message, usage);
  }
}

/** Returns the flag for a parameter: `--waits-for` for `waitsFor`. */
export function flagOf(parameter: string): string {
  return `--${parameter.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
