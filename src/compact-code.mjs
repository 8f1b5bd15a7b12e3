/**
 * Removes the indentation of a built file, and its spaces beside punctuation. Node.js keeps the text of all code that it
 * loads. A minifier would save more, but here names and lines stay, so a stack can be read without the source map.
 */
import { decode, encode } from "@jridgewell/sourcemap-codec";
import { parseSync, Visitor } from "oxc-parser";

/** None of these characters forms another token with a neighbour that the bundler prints a space apart. */
const NEEDLESS_SPACE = /^\t+|(?<=[,;:=?&|(){}[\]]) | (?=[:=?&|(){}[\]])/g;

/** Marks with 1 the characters that must stay: those of literals, comments, and the lists of imports and exports. */
function keptCharacters(code) {
  const { program, comments } = parseSync("chunk.js", code);
  const kept = new Uint8Array(code.length);
  const keep = ({ start, end }) => void kept.fill(1, start, end);
  comments.forEach(keep);
  program.body.filter((node) => node.specifiers?.length > 0).forEach(keep);
  new Visitor({ Literal: keep, TemplateElement: keep }).visit(program);
  return kept;
}

/** Returns the shorter line, and moves its segments of the source map to the left. A segment begins with its column. */
function compactLine(line, kept, segments) {
  const cuts = [];
  const compacted = line.replace(NEEDLESS_SPACE, (space, column) => {
    if (kept[column] === 1) return space;
    cuts.push({ column, length: space.length });
    return "";
  });
  for (const segment of segments) {
    const before = cuts.filter(({ column }) => column < segment[0]);
    segment[0] -= before.reduce((sum, { column, length }) => sum + Math.min(length, segment[0] - column), 0);
  }
  return compacted;
}

/** Takes a file's code and the `mappings` of its source map, and returns both compacted. */
export function compactCode(code, mappings) {
  const kept = keptCharacters(code);
  const segments = decode(mappings);
  const lines = [];
  let start = 0;
  for (const line of code.split("\n")) {
    lines.push(compactLine(line, kept.subarray(start), segments[lines.length] ?? []));
    start += line.length + 1;
  }
  return { code: lines.join("\n"), mappings: encode(segments) };
}
