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

describe("a smoke run", () => {
  it.each([...BENCHES.keys()])("of %s gives a result for each goal and each published figure", async (name) => {
    const { code, stdout, stderr } = await runProgram(name, "--smoke", "--json");
    expect(code, stderr).toBe(0);
    const rows = JSON.parse(stdout) as readonly Row[];
    expect(rows.filter(({ value }) => Number.isFinite(value))).not.toEqual([]);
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
