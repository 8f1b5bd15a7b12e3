/** What is made of stored measurements: their files and the performance page. */
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { pathToFileURL } from "node:url";
import { describe, expect, it } from "vitest";
import { toReport } from "../../benchmarks/harness/report.js";
import { TOPICS } from "../../benchmarks/harness/report-topics.js";
import { type Result, withOtherParts } from "../../benchmarks/harness/result.js";
import { readResults, saveResult, writeReport } from "../../benchmarks/harness/results.js";
import { type Row, toRows } from "../../benchmarks/harness/rows.js";

const BENCHMARKS = new URL("../../benchmarks/", import.meta.url);
const PAGE = "../docs/reference/performance.md";
const SUMMARIES = TOPICS.flatMap((topic) => topic.benchmarks);
const NAMES = SUMMARIES.map(({ name }) => name);

const ENVIRONMENT = {
  machine: "2 × CPU",
  versions: ["Node 20.0.0", "nats-server 2.9.10"],
  commit: "abcdef0",
  load: 0.1,
  measuredAt: "2026-11-21T10:00:00.000Z",
};

function rows(): readonly Row[] {
  const values = { ours: 20_000, theirs: 10_000, "a|b": 5_000 };
  const readings = Object.entries(values).map(([variant, value]) => ({ variant, case: "rate", unit: "1/s", value }));
  return toRows({ name: "x", baseline: "theirs" }, readings);
}

function result(name: string): Result {
  return {
    name,
    question: "Is a < b?",
    notes: ["A note."],
    environment: ENVIRONMENT,
    length: "short",
    options: "--runs 1",
    tookSeconds: 3,
    rows: rows(),
  };
}

/** A saved result of the `commands` benchmark, with one figure of ours and one of a peer. */
function commands(load: number): Result {
  const values = { "node.command()": 20_000, Moleculer: 10_000 };
  const readings = Object.entries(values).map(([variant, value]) => ({
    variant,
    case: "128 in flight, rate",
    unit: "1/s",
    value,
  }));
  const measured = toRows({ name: "commands", baseline: null }, readings);
  return { ...result("commands"), environment: { ...ENVIRONMENT, load }, rows: measured };
}

describe("the performance page", () => {
  it("gives a figure with its comparison, command and hardware", () => {
    const page = toReport([commands(0.1)]).replaceAll(/\s+/g, " ");
    expect(page).toContain("| 20,000/s | Moleculer: 10,000/s |");
    expect(page).toContain("`npm run bench -- ARGUMENTS`");
    expect(page).toContain("| 2 × CPU; Node 20.0.0, nats-server 2.9.10 | `commands --runs 1` |");
  });

  it("does not mention a benchmark without a result", () => {
    expect(toReport([commands(0.1)])).not.toContain("soak");
  });

  it("says whether a result is from a short or a long run", () => {
    const pageOf = (length: Result["length"]): string =>
      toReport([{ ...commands(0.1), length }]).replaceAll(/\s+/g, " ");
    expect(pageOf("short")).toContain("`commands --runs 1`");
    expect(pageOf("long")).toContain("`commands --long --runs 1`");
  });

  it("leaves out figures from an overloaded machine, and says how to measure them", () => {
    const page = toReport([commands(31)]).replaceAll(/\s+/g, " ");
    expect(page).not.toContain("20,000");
    expect(page).toMatch(/`npm run bench -- commands`[^`]*(?:`[^`]*`[^`]*)*?load average of 31/);
  });
});

describe("a run of some parts", () => {
  function runAt(commit: string, baseline: string, cases: readonly string[]): Result {
    const readings = cases.flatMap((each) =>
      ["ours", baseline].map((variant) => ({ variant, case: each, unit: "", value: 1 })),
    );
    const measured = toRows({ name: "commands", baseline }, readings);
    return {
      ...result("commands"),
      environment: { ...ENVIRONMENT, commit, machine: `machine ${commit}` },
      rows: measured,
    };
  }

  const second = withOtherParts(runAt("2", "new", ["b"]), runAt("1", "old", ["a", "b"]));

  it("replaces its rows and their baselines, and keeps the others with their origin", () => {
    expect(second.rows.map((row) => row.case)).toEqual(["ours, a", "old, a", "ours, b", "new, b"]);
    expect(second.earlier).toMatchObject([{ environment: { commit: "1" }, cases: ["ours, a", "old, a"] }]);
    expect(toReport([second])).toMatch(/machine 1.*\n.*machine 2/);
  });

  it("forgets an earlier run of which no row is left", () => {
    const { earlier } = withOtherParts(runAt("3", "new", ["a"]), second);
    expect(earlier).toMatchObject([{ environment: { commit: "2" }, cases: ["ours, b", "new, b"] }]);
  });
});

describe("results", () => {
  it("are kept one by one, and make the whole report", async () => {
    const folder = await mkdtemp(`${tmpdir()}/fractal-tree-results-`);
    try {
      const url = pathToFileURL(`${folder}/benchmarks/`);
      await mkdir(`${folder}/docs/reference`, { recursive: true });
      await saveResult(result("x"), url);
      await saveResult(result("y"), url);
      const results = await readResults(["y", "never measured", "x"], url);
      expect(results).toEqual([result("y"), result("x")]);
      await writeReport(results, url);
      const lines = (await readFile(new URL("results/x.json", url), "utf8")).split("\n");
      const rowLines = lines.filter((line) => line.includes('"case"'));
      expect(rowLines.map((line): unknown => JSON.parse(line.replace(/,$/, "")))).toEqual(rows());
      expect(await readFile(new URL(PAGE, url), "utf8")).toBe(toReport(results));
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  it("in the repository are all on the page, and have every row that it quotes", async () => {
    const results = await readResults(NAMES, BENCHMARKS);
    const files = await readdir(new URL("results/", BENCHMARKS));
    expect(results.map(({ name }) => `${name}.json`).toSorted()).toEqual(files.toSorted());
    for (const saved of results) {
      const quoted = SUMMARIES.find(({ name }) => name === saved.name)?.figures.map(([, row]) => row) ?? [];
      const absent = quoted.filter((label) => !saved.rows.some((row) => row.case === label));
      expect(absent, `rows of ${saved.name}`).toEqual([]);
    }
  });

  it("in the repository are all from one kind of processor", async () => {
    const results = await readResults(NAMES, BENCHMARKS);
    const runs = results.flatMap((each) => [each, ...(each.earlier ?? [])]);
    const processors = new Set(runs.map(({ environment }) => environment.machine.split(",")[0]));
    expect([...processors], "measure the other benchmarks again, or delete their results").toHaveLength(1);
  });

  it("in the repository are not written by hand", async () => {
    const report = await readFile(new URL(PAGE, BENCHMARKS), "utf8");
    const results = await readResults(NAMES, BENCHMARKS);
    expect(report, "run `npm run bench -- report`").toBe(toReport(results));
  });
});
