/** Rows for people: aligned columns, for a terminal or in Markdown. */
import type { Row } from "./rows.js";

const COLUMNS = ["case", "median", "min – max", "unit", "ratio", "against", "goal", "met"] as const;
/** Numbers stand to the right, words to the left. */
const RIGHT: ReadonlySet<string> = new Set(["median", "min – max", "ratio"]);

export function toTable(rows: readonly Row[]): string {
  const lines = aligned([COLUMNS, ...rows.map(toCells)], RIGHT);
  return lines.map((cells) => cells.join("  ").trimEnd()).join("\n");
}

export function markdownTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
  right: ReadonlySet<string> = new Set(),
): string {
  const rules = header.map((name) => (right.has(name) ? "--:" : "---"));
  const [first = [], ...rest] = aligned([header, ...rows.map((cells) => cells.map(escaped))], right);
  const lines = [first, rules.map((rule, column) => rule.padStart(first[column]?.length ?? 3, "-")), ...rest];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Pads the cells; the first row is the header, which `right` speaks of. */
function aligned(rows: readonly (readonly string[])[], right: ReadonlySet<string>): readonly (readonly string[])[] {
  const header = rows[0] ?? [];
  const widths = header.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0), 3));
  return rows.map((row) =>
    header.map((name, column) => {
      const [cell, width] = [row[column] ?? "", widths[column] ?? 0];
      return right.has(name) ? cell.padStart(width) : cell.padEnd(width);
    }),
  );
}

function escaped(cell: string): string {
  return cell.replaceAll(/[|*_]|<(?=\w)/g, String.raw`\$&`);
}

function toCells(row: Row): readonly string[] {
  const { case: name, value, min, max, unit, against, goal } = row;
  const range = `${readable(min)} – ${readable(max)}`;
  return [name, readable(value), range, unit, times(row), against ?? "", goal ?? "", verdict(row)];
}

function times({ ratio, interval }: Row): string {
  if (ratio === null) return "";
  if (interval === undefined) return `${readable(ratio)} ×`;
  return `${ratio.toFixed(3)} × (${interval.map((bound) => bound.toFixed(3)).join(" – ")})`;
}

function verdict({ met }: Row): string {
  if (met === null) return "";
  return met ? "yes" : "NO";
}

export function readable(value: number): string {
  return value.toLocaleString("en", { maximumFractionDigits: 20 });
}
