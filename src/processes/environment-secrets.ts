/** Masks secrets in what a program has printed: the values of its secret variables, and text in the form of a secret. */
import { isSecretName, redactSecrets } from "../base/secrets.js";

/** A shorter value of a variable, such as `1`, is no secret, whatever its name. */
const SECRET_LENGTH_MIN = 6;
/** A counter, which a program may well quote in its error. */
const FENCING_TOKEN = "FRACTAL_TREE_FENCING_TOKEN";

type Range = readonly [start: number, end: number];

export class EnvironmentSecrets {
  /** The length of the longest value. */
  readonly lengthMax: number;
  readonly #values: readonly string[];

  constructor(env: NodeJS.ProcessEnv) {
    const values = Object.entries(env).flatMap(([name, value = ""]) =>
      isSecretName(name) && name !== FENCING_TOKEN ? formsOf(value) : [],
    );
    this.#values = [...new Set(values)].filter(({ length }) => length >= SECRET_LENGTH_MIN);
    this.lengthMax = this.#values.reduce((longest, { length }) => Math.max(longest, length), 0);
  }

  /** Returns the text from `from` on, with `***` for each secret, even for one that begins earlier. */
  mask(text: string, from = 0): string {
    const ranges = this.#values.flatMap((value) => rangesOf(value, text)).toSorted(([a], [b]) => a - b);
    let masked = "";
    let at = from;
    for (const [start, end] of ranges) {
      if (end <= at) continue;
      if (start >= at || masked === "") masked += `${text.slice(at, start)}***`;
      at = end;
    }
    return redactSecrets(masked + text.slice(at));
  }
}

/** A program may trim a value, or print each of its lines with a prefix. */
function formsOf(value: string): string[] {
  return [value, ...value.split(/[\r\n]/).map((line) => line.trim())];
}

function rangesOf(value: string, text: string): Range[] {
  const ranges: Range[] = [];
  for (let at = text.indexOf(value); at >= 0; at = text.indexOf(value, at + 1)) ranges.push([at, at + value.length]);
  return ranges;
}
