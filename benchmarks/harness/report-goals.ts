/** What the performance page says about goals. Each row of a result has at most one, and a case may have several rows. */
import type { Row } from "./rows.js";
import { readable } from "./table.js";

export function withUnit({ value, unit }: Pick<Row, "value" | "unit">): string {
  if (value === 1 && unit === "trips") return "1 trip";
  if (value === 1 && unit === "messages") return "1 message";
  return `${readable(value)}${unit.startsWith("1/") ? unit.slice(1) : ` ${unit}`}`.trimEnd();
}

export function missedIn(rows: readonly Row[]): readonly Row[] {
  return rows.filter(({ met }) => met === false);
}

/** The row's goal in words: "at least 0.6 × pg-boss (is 0.38)". `labels` has the page's names for variants. */
export function goalOf({ goal, unit, against, ratio }: Row, labels: ReadonlyMap<string | undefined, string>): string {
  const [of, is, limit] = (goal ?? "").split(" ");
  const bound = is === ">=" ? "at least" : "at most";
  if (of === "ratio")
    return `${bound} ${limit} × ${labels.get(against ?? "") ?? against} (is ${readable(ratio ?? Number.NaN)})`;
  return `${bound} ${withUnit({ value: Number(limit), unit })}`;
}

/** Counts the missed goals, and those among them whose case the page does not show. Empty if none is missed. */
export function countGoals(rows: readonly Row[], isShown: (row: Row) => boolean): string {
  const goals = rows.filter(({ met }) => met !== null).length;
  const missed = missedIn(rows);
  if (missed.length === 0) return "";
  const hidden = missed.filter((row) => !isShown(row)).length;
  const count = `Missed goals: ${missed.length} of ${goals}`;
  return hidden === 0 ? `${count}.` : `${count} (${hidden} not shown).`;
}
