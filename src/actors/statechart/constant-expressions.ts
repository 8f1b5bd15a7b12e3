/**
 * Reads the text of a `context` function, to find the fields that are the same for every actor. A call cannot show that:
 * with any stand-in for the input, `isPro: input.plan === "pro"` gives the same value as `isPro: false`.
 *
 * It accepts only what is plainly constant. Any other field, and any function that it cannot follow, yields nothing.
 */

const TOKEN =
  /\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*'|`(?:[^`\\]|\\[^])*`|[\p{ID_Continue}$]+|=>|\.{3}|\+\+|--|\S/gu;
const NAME = /^[\p{ID_Start}$_]/u;
const OPENING: ReadonlySet<string> = new Set(["(", "[", "{"]);
const CLOSING: ReadonlySet<string> = new Set([")", "]", "}"]);
const LITERAL_NAMES: ReadonlySet<string> = new Set(["true", "false", "null"]);
/** These can give another value each time, or reach the function's argument without naming it. */
const VARIABLE: ReadonlySet<string> = new Set(["(", "=", "=>", "++", "--", "new", "this", "arguments"]);

type Tokens = readonly string[];

/** The object literal that a function returns. */
interface ReturnedLiteral {
  /** The tokens before it: the parameters, and any statements. */
  readonly opening: Tokens;
  /** The tokens of each field, spread or computed key. */
  readonly entries: readonly Tokens[];
}

/** Splits source text, and leaves out its comments. */
export function tokensOf(source: string): Tokens {
  return (source.match(TOKEN) ?? []).filter((token) => !/^\/[/*]/.test(token));
}

/** Returns null unless the function's only result is an object literal. */
export function returnedLiteralIn(source: string): ReturnedLiteral | null {
  const tokens = tokensOf(source);
  const start = startOfResult(tokens);
  if (start === null) return null;
  const end = endOfGroup(tokens, start);
  if (!tokens.slice(end + 1).every((token) => token === ")" || token === ";" || token === "}")) return null;
  const entries = splitAtCommas(tokens.slice(start + 1, end)).filter((entry) => entry.length > 0);
  return { opening: tokens.slice(0, start), entries };
}

/** Returns null for a spread or a computed key. */
export function nameOfEntry([key = ""]: Tokens): string | null {
  return key === "..." || key === "[" ? null : key.replace(/^["']|["']$/g, "");
}

/** Returns the source text of each constant field of the object literal that the function returns, by the field's name. */
export function constantExpressionsIn(source: string): ReadonlyMap<string, string> {
  const { opening = [], entries = [] } = returnedLiteralIn(source) ?? {};
  const constants = new Map<string, string>();
  // The parameters and the local variables are among these.
  const locals = new Set(opening.filter((token) => NAME.test(token) && !LITERAL_NAMES.has(token)));
  for (const entry of entries) {
    const [, colon, ...value] = entry;
    const name = nameOfEntry(entry);
    // A spread or a computed key may replace any field before it.
    if (name === null) constants.clear();
    else if (colon === ":" && isConstant(value, locals)) constants.set(name, value.join(""));
    else constants.delete(name);
  }
  return constants;
}

/** Returns the place of the brace that opens the function's only result, or null if that is no object literal. */
function startOfResult(tokens: Tokens): number | null {
  const parameters = tokens[1] === "=>" ? 0 : endOfGroup(tokens, tokens.indexOf("("));
  const body = parameters + (tokens[parameters + 1] === "=>" ? 2 : 1);
  if (tokens[body] === "(") return tokens[body + 1] === "{" ? body + 1 : null;
  if (tokens[body] !== "{") return null;
  const first = tokens.indexOf("return");
  const isOwn = first !== -1 && depthAt(tokens, first) === 1;
  return isOwn && tokens[first + 1] === "{" ? first + 1 : null;
}

function depthChange(token: string): number {
  return Number(OPENING.has(token)) - Number(CLOSING.has(token));
}

function depthAt(tokens: Tokens, place: number): number {
  return tokens.slice(0, place).reduce((depth, token) => depth + depthChange(token), 0);
}

/** Returns the place of the bracket that closes the one at `start`. */
function endOfGroup(tokens: Tokens, start: number): number {
  let depth = 0;
  for (let place = start; place < tokens.length; place++) {
    depth += depthChange(tokens[place] ?? "");
    if (depth === 0) return place;
  }
  return tokens.length;
}

function splitAtCommas(tokens: Tokens): readonly Tokens[] {
  const parts: string[][] = [[]];
  let depth = 0;
  for (const token of tokens) {
    depth += depthChange(token);
    if (token === "," && depth === 0) parts.push([]);
    else parts.at(-1)?.push(token);
  }
  return parts;
}

/** Literals and the variables of outer scopes count as constant, as they do in a `context` that is an object. */
function isConstant(value: Tokens, locals: ReadonlySet<string>): boolean {
  return value.every((token, place) => {
    if (VARIABLE.has(token)) return false;
    if (token.startsWith("`")) return !token.includes("${") && !NAME.test(value[place - 1] ?? "");
    const before = value[place - 1];
    const isProperty = before === "." || ((before === "{" || before === ",") && value[place + 1] === ":");
    return isProperty || !locals.has(token);
  });
}
