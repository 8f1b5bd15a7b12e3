/** Runs every benchmark with `--smoke`, so that none breaks unnoticed. It asserts that results exist, never a speed. */
import { describe, expect, it } from "vitest";
import { BENCHES } from "../../benchmarks/benches.js";
import { TOPICS } from "../../benchmarks/report-topics.js";
import type { Row } from "../../benchmarks/rows.js";
import { runProgram } from "./program.js";

const SUMMARIES = TOPICS.flatMap((topic) => topic.benchmarks);

/** These name their rows after the size of a tree, and a smoke run has smaller trees. */
const NAMED_BY_SIZE: ReadonlySet<string> = new Set(["fanout", "nodes"]);

/** The units of readings that are a ratio within one run. */
const RATIO_UNITS: ReadonlySet<string> = new Set(["×", "%", "shares"]);

function dependsOnMachine({ goal, unit }: Row): boolean {
  return goal !== null && goal.startsWith("value") && goal !== "value <= 0" && !RATIO_UNITS.has(unit);
}

describe("a smoke run", () => {
  it.each([...BENCHES.keys()])("of %s gives a result for each goal and each published figure", async (name) => {
    const { code, stdout, stderr } = await runProgram(name, "--smoke", "--json");
    expect(code, stderr).toBe(0);
    const rows = JSON.parse(stdout) as readonly Row[];
    expect(rows.filter(({ value }) => Number.isFinite(value))).not.toEqual([]);
    expect(rows.filter(dependsOnMachine)).toEqual([]);
    if (NAMED_BY_SIZE.has(name)) return;
    expect(stderr).not.toContain("not measured");
    const published = SUMMARIES.find((summary) => summary.name === name)?.figures.map(([, row]) => row) ?? [];
    expect(rows.map((row) => row.case)).toEqual(expect.arrayContaining(published));
  });
});

it("the performance page describes every benchmark", () => {
  expect(SUMMARIES.map(({ name }) => name).toSorted()).toEqual([...BENCHES.keys()].toSorted());
});
