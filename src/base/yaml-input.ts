/** Parses users' YAML. Its errors give a position and a cause but never quote the text, which may contain passwords. */
import {
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
} from "yaml";
import { encodingProblem, positionOf } from "./text-input.js";

export class YamlError extends Error {
  override readonly name = "YamlError";
  readonly line: number;
  readonly column: number;

  constructor(reason: string, { line, column }: { readonly line: number; readonly column: number }) {
    super(reason);
    this.line = line;
    this.column = column;
  }
}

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
  /** What was read, but probably not as its author meant it. */
  readonly warnings: readonly string[];
}

/** How many values aliases may add to a document. */
const ALIASED_VALUES_MAX = 100_000;

const QUOTE_IT = "put a value with special characters in single quotes";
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

/** Parses the result of `decodeText`. @throws YamlError */
export function parseYaml(text: string): ParsedYaml {
  const lineCounter = new LineCounter();
  const document = documentOf(text, lineCounter);
  const problem = encodingProblem(text);
  const [error] = document.errors;
  if (text.includes("\0")) throw new YamlError(problem ?? "", positionOf(text, 0));
  if (error !== undefined)
    throw new YamlError(pastingMistakeIn(text) ?? reasonOf(error.code), positionOf(text, error.pos[0]));
  const mistake = isScalar(document.contents) ? pastingMistakeIn(text) : undefined;
  if (mistake !== undefined) throw new YamlError(mistake, positionOf(text, 0));
  checkKeys(document, text);
  checkAliases(document, text);
  const warnings = document.warnings.map(
    ({ code, pos }) => `line ${lineCounter.linePos(pos[0]).line}: ${reasonOf(code)}`,
  );
  return {
    data: dataOf(document),
    fields: fieldsOf(document, text),
    warnings: problem === undefined ? warnings : [problem, ...warnings],
  };
}

/** The parser keeps an `Error` for every mistake, whose stack trace would take several times the memory of a token. */
function documentOf(text: string, lineCounter: LineCounter): Document {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return parseDocument(text, { prettyErrors: false, merge: true, logLevel: "error", uniqueKeys: false, lineCounter });
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}

/** Rejects a repeated key. The parser's own check takes quadratic time. */
function checkKeys(document: Document, text: string): void {
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        if (seen.has(key.value))
          throw new YamlError(
            pastingMistakeIn(text) ?? reasonOf("DUPLICATE_KEY"),
            positionOf(text, key.range?.[0] ?? 0),
          );
        seen.add(key.value);
      }
    },
  });
}

/** Mistakes that come with text copied from a web page, and that the parser reports as something else. */
function pastingMistakeIn(text: string): string | undefined {
  if (/^```/m.test(text)) return "it contains a Markdown code fence; remove the lines of backticks";
  if (/^ *\/\//m.test(text)) return "it contains a // comment; comments start with #";
  const at = text.search(/(?<=^ *|:)\u00A0/m);
  return at === -1 ? undefined : `line ${positionOf(text, at).line} has a no-break space; use an ordinary space`;
}

function reasonOf(code: ErrorCode): string {
  return REASONS[code] ?? `${code.toLowerCase().replaceAll("_", " ")}; ${QUOTE_IT}`;
}

function dataOf(document: Document): unknown {
  try {
    document.options.logLevel = "silent"; // Its warnings quote keys.
    return document.toJS({ maxAliasCount: -1 });
  } catch {
    throw new YamlError("a merge key (<<) refers to something other than a map", { line: 1, column: 1 });
  }
}

/** The parser's own limit misses aliases of empty collections, which expand as fast as any others. */
function checkAliases(document: Document, text: string): void {
  const anchorSizes = new Map<string, { size: number }>();
  const sizesByNode = new Map<unknown, { size: number }>();
  let added = 0;
  visit(document, {
    Node(_, node, ancestors) {
      const fail = (reason: string): never => {
        throw new YamlError(reason, positionOf(text, node.range?.[0] ?? 0));
      };
      const own = { size: 1 };
      if (isAlias(node)) {
        const anchor = anchorSizes.get(node.source) ?? fail(`an alias (*) has no anchor before it; ${QUOTE_IT}`);
        if (ancestors.some((each) => sizesByNode.get(each) === anchor)) fail("an alias (*) is inside its own anchor");
        added += own.size = anchor.size;
        if (added > ALIASED_VALUES_MAX) fail(`aliases (*) expand to more than ${ALIASED_VALUES_MAX} values`);
      } else if (node.anchor !== undefined) {
        anchorSizes.set(node.anchor, own);
        sizesByNode.set(node, own);
      }
      for (const anchor of ancestors.map((each) => sizesByNode.get(each))) if (anchor) anchor.size += own.size;
    },
  });
}

function fieldsOf(document: Document, text: string): readonly YamlField[] {
  const fields: YamlField[] = [];
  let [line, counted] = [1, 0];
  const add = (path: readonly string[], start: unknown, value: unknown): void => {
    const offset = (isNode(start) ? start.range?.[0] : undefined) ?? counted;
    for (; counted < offset; counted++) if (text[counted] === "\n") line++;
    fields.push({ path, line });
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
