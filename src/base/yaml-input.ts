/** Parses users' YAML. Its errors give a position and a cause but never quote the text, which may contain passwords. */
import { type Document, type ErrorCode, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, visit } from "yaml";
import { InputError } from "./text-input.js";

/** A key of a map, or an entry of a list. */
export interface YamlField {
  /** The keys and list indexes that lead to it. */
  readonly path: readonly string[];
  readonly line: number;
}

export interface ParsedYaml {
  readonly data: unknown;
  /** In the order of the text. Aliases are not followed. */
  readonly fields: readonly YamlField[];
}

/** The parser's default of 100 would reject a list of children that share their settings through one anchor. */
const ALIASES_MAX = 100_000;

const QUOTE_IT = "put a value with special characters in single quotes";
/** The parser's usual error codes, in words. Its own messages quote the text. */
const REASONS: Readonly<Partial<Record<ErrorCode, string>>> = {
  BAD_DQ_ESCAPE: "a backslash in double quotes starts no valid escape; use single quotes",
  BAD_INDENT: "the indentation is wrong, or a bracket is not closed",
  BLOCK_AS_IMPLICIT_KEY: `the indentation is wrong, or a value contains ": "; ${QUOTE_IT}`,
  DUPLICATE_KEY: "a key appears twice",
  MISSING_CHAR: "a quote, bracket, comma, colon or space is missing",
  MULTILINE_IMPLICIT_KEY: "a colon is missing, or the indentation is wrong",
  MULTIPLE_DOCS: "a second document begins; remove the line of three dashes",
  TAB_AS_INDENT: "a tab is used for indentation; use spaces",
  TAG_RESOLVE_FAILED: `a value starts with an unknown tag (!); ${QUOTE_IT}`,
};

/** Any space but the ordinary one, as a line's indentation or after its first colon. YAML takes it for a part of a word. */
const ODD_SPACE = /^[ -]*(?:[\w.-]+: *)?(?! )\p{Zs}/gmu;
const ODD_SPACE_REASON = "a no-break space, as from a web page, stands for an ordinary one; type it again";

/** Parses the result of `decodeStrictly`. @throws InputError */
export function parseYaml(text: string): ParsedYaml {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { prettyErrors: false, merge: true, logLevel: "error", lineCounter });
  const oddSpace = offsetOfOddSpace(text, document);
  if (oddSpace !== undefined) throw errorAt(lineCounter, oddSpace, ODD_SPACE_REASON);
  // A warning means that a part of a value would be dropped, such as an unknown tag.
  const problem = document.errors[0] ?? document.warnings[0];
  if (problem !== undefined) throw errorAt(lineCounter, problem.pos[0], reasonOf(problem.code));
  return { data: dataOf(document), fields: fieldsOf(document, lineCounter) };
}

function errorAt(lineCounter: LineCounter, offset: number, reason: string): InputError {
  const { line, col } = lineCounter.linePos(offset);
  return new InputError(reason, { line, column: col });
}

/** Quoted texts and blocks of text may hold any space. */
function offsetOfOddSpace(text: string, document: Document): number | undefined {
  const offsets = Array.from(text.matchAll(ODD_SPACE), ({ index, 0: match }) => index + match.length - 1);
  if (offsets.length === 0) return undefined;
  const texts: (readonly number[])[] = [];
  visit(document, { Scalar: (_, { type, range }) => void (type !== "PLAIN" && range && texts.push(range)) });
  return offsets.find((offset) => !texts.some(([start = 0, end = 0]) => start <= offset && offset < end));
}

function reasonOf(code: ErrorCode): string {
  return REASONS[code] ?? `${code.toLowerCase().replaceAll("_", " ")}; ${QUOTE_IT}`;
}

function dataOf(document: Document): unknown {
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX });
  } catch {
    throw new InputError(`an alias (*) has no anchor or expands too far, or a merge key (<<) has no map; ${QUOTE_IT}`);
  }
}

function fieldsOf(document: Document, lineCounter: LineCounter): readonly YamlField[] {
  const fields: YamlField[] = [];
  const add = (path: readonly string[], start: unknown, value: unknown): void => {
    const offset = isNode(start) ? start.range?.[0] : undefined;
    fields.push({ path, line: lineCounter.linePos(offset ?? 0).line });
    addChildren(path, value);
  };
  const addChildren = (path: readonly string[], node: unknown): void => {
    if (isSeq(node)) for (const [index, item] of node.items.entries()) add([...path, String(index)], item, item);
    if (!isMap(node)) return;
    for (const { key, value } of node.items) if (isScalar(key)) add([...path, String(key.value)], key, value);
  };
  addChildren([], document.contents);
  return fields;
}
