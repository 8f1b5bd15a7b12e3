/** Runs every benchmark with `--smoke`, so that none breaks unnoticed. It asserts that results exist, never a speed. */
import { describe, expect, it } from "vitest";
import { BENCHES } from "../../benchmarks/benches.js";
import { TOPICS } from "../../benchmarks/harness/report-topics.js";
import { readResults } from "../../benchmarks/harness/results.js";
import type { Row } from "../../benchmarks/harness/rows.js";
import { runProgram } from "./program.js";

const SUMMARIES = TOPICS.flatMap((topic) => topic.benchmarks);

/** Their smoke runs have other rows: `app` measures one variant of each part, and the others have smaller trees. */
const WITH_OTHER_ROWS: ReadonlySet<string> = new Set(["app", "fanout", "supervision"]);

/** The units of readings that are a ratio within one run. */
const RATIO_UNITS: ReadonlySet<string> = new Set(["×", "%", "shares"]);

/** Allocations, sizes and traffic depend on the code, not on the machine's speed. */
const SIZE_UNITS: ReadonlySet<string> = new Set(["kB/event", "B", "MB/day", "messages"]);

/** These limit in absolute terms what no machine's speed changes, such as a pause, a size or the cost of an idle process. */
const WITH_ABSOLUTE_GOALS: ReadonlySet<string> = new Set(["app", "backlog", "distance", "gateway", "live"]);

/** A pause that a backoff sets. */
const ABSOLUTE_CASES = /only child's return to the first answer$/;

function dependsOnMachine({ bench, case: name, goal, unit }: Pick<Row, "bench" | "case" | "goal" | "unit">): boolean {
  if (ABSOLUTE_CASES.test(name)) return false;
  if (WITH_ABSOLUTE_GOALS.has(bench) || SIZE_UNITS.has(unit)) return false;
  return goal !== null && goal.startsWith("value") && goal !== "value <= 0" && !RATIO_UNITS.has(unit);
}

it.each([
  ["B", false],
  ["MB/day", false],
  ["MB/s", true],
  ["ms", true],
])("an absolute goal in %s depends on the machine: %s", (unit, expected) => {
  expect(dependsOnMachine({ bench: "fleet", case: "a sale", goal: "value <= 700", unit })).toBe(expected);
});

describe("a smoke run", () => {
  it.each([...BENCHES.keys()])("of %s gives a result for each goal and each published figure", async (name) => {
    const { code, stdout, stderr } = await runProgram(name, "--smoke", "--json");
    expect(code, stderr).toBe(0);
    const rows = JSON.parse(stdout) as readonly Row[];
    expect(rows.filter(({ value }) => Number.isFinite(value))).not.toEqual([]);
    expect(rows.filter(dependsOnMachine)).toEqual([]);
    if (WITH_OTHER_ROWS.has(name)) return;
    expect(stderr).not.toContain("not measured");
    const published = SUMMARIES.find((summary) => summary.name === name)?.figures.map(([, row]) => row) ?? [];
    expect(rows.map((row) => row.case)).toEqual(expect.arrayContaining(published));
  });
});

it("the performance page describes every benchmark that has a saved result", async () => {
  const saved = await readResults([...BENCHES.keys()]);
  expect(SUMMARIES.map(({ name }) => name).toSorted()).toEqual(saved.map(({ name }) => name).toSorted());
});
