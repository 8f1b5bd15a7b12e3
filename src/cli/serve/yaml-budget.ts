/**
 * Predicts whether `parseYaml` fits into a heap of 256 MB. The size of a text does not decide that: each token takes a few
 * hundred bytes, however short it is, and each value also keeps the path that leads to it.
 */
import { CST, Lexer } from "yaml";

/** In units of about 400 bytes, which is what a short value takes. */
const COST_MAX = 520_000;
const COST_PER_LEVEL = 1 / 128;
const COST_PER_CHARACTER = 1 / 64;
/** Any other token costs one unit for each of its lines and escapes. An indicator may stand for an empty key and value. */
const COSTS: Readonly<Partial<Record<CST.TokenType, number>>> = {
  scalar: 0,
  space: 0.25,
  newline: 0.25,
  "seq-item-ind": 1.25,
  "explicit-key-ind": 4,
  "doc-start": 4,
};
const EMPTY_KEY_COST = 3;

export function fitsYamlBudget(text: string): boolean {
  const nesting = new Nesting();
  let cost = text.length * COST_PER_CHARACTER;
  let hasKey = false;
  for (const token of new Lexer().lex(text)) {
    const type = CST.tokenType(token);
    nesting.advance(type, token);
    cost += (type === null ? undefined : COSTS[type]) ?? token.split(/[\n\\]/, COST_MAX).length;
    if (type === "map-value-ind" && !hasKey) cost += EMPTY_KEY_COST;
    if (type === "space") continue;
    cost += nesting.depth * COST_PER_LEVEL;
    if (cost > COST_MAX) return false;
    hasKey = type === null || type.endsWith("quoted-scalar");
  }
  return true;
}

/** Estimates the depth without the parser, which would already need the memory. Each column of indentation counts. */
class Nesting {
  #brackets = 0;
  #blocks = 0;
  #isLineStart = true;

  get depth(): number {
    return this.#brackets + this.#blocks;
  }

  advance(type: CST.TokenType | null, token: string): void {
    if (this.#isLineStart) this.#blocks = type === "space" ? token.length : 0;
    this.#isLineStart = type === "newline";
    if (type === "flow-map-start" || type === "flow-seq-start") this.#brackets += 1;
    else if (type === "flow-map-end" || type === "flow-seq-end") this.#brackets = Math.max(0, this.#brackets - 1);
    else if (this.#brackets === 0 && type?.endsWith("-ind") === true) this.#blocks += 1;
  }
}
