/** The harness of the benchmarks: what rows say, how they are printed, and that the program keeps its word. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type Bench,
  type Goal,
  type RunOptions,
  takeReadings,
  type TakenReading,
} from "../../benchmarks/harness/bench.js";
import { median, missing, quantile, type Row, rounded, toRows } from "../../benchmarks/harness/rows.js";
import { toTable } from "../../benchmarks/harness/table.js";
import { findNatsServer } from "../support/servers/find-nats-server.js";
import { run, runProgram } from "./program.js";

function readings(variant: string, ...values: readonly number[]): readonly TakenReading[] {
  return values.map((value) => ({ variant, case: "rate", unit: "1/s", value }));
}

function rowsOf(goal: Goal | null, ...taken: readonly (readonly TakenReading[])[]): readonly Row[] {
  const goals = goal === null ? {} : { "ours, rate": goal };
  return toRows({ name: "b", baseline: "theirs", goals }, taken.flat());
}

describe("rows", () => {
  it("hold the median, with the least and the greatest", () => {
    const [row] = rowsOf(null, readings("ours", 30, 10, 20));
    expect(row).toEqual({
      bench: "b",
      case: "ours, rate",
      variant: "ours",
      reading: "rate",
      value: 20,
      unit: "1/s",
      against: null,
      ratio: null,
      goal: null,
      met: null,
      min: 10,
      max: 30,
      runs: 3,
    });
  });

  it("compare run by run, so that a run that was slow for all changes no ratio", () => {
    const [ours, theirs] = rowsOf(null, readings("ours", 200, 20, 220), readings("theirs", 100, 10, 110));
    expect(ours).toMatchObject({ against: "theirs", ratio: 2 });
    expect(theirs).toMatchObject({ against: null, ratio: null });
  });

  it.each([
    [">=", 2, true],
    [">=", 2.1, false],
    ["<=", 2, true],
    ["<=", 1.9, false],
  ] as const)("judge a ratio of 2 against the goal %s %d", (is, limit, met) => {
    const [ours, theirs] = rowsOf({ is, limit, against: "theirs" }, readings("ours", 200), readings("theirs", 100));
    expect(ours).toMatchObject({ goal: `ratio ${is} ${limit}`, met });
    expect(theirs).toMatchObject({ goal: null, met: null });
  });

  it("give no verdict on a ratio whose peer was left out", () => {
    expect(rowsOf({ is: ">=", limit: 1, against: "theirs" }, readings("ours", 1))).toMatchObject([{ met: null }]);
  });

  it("compare with the variant that their goal names, instead of the baseline", () => {
    const taken = [readings("ours", 200), readings("theirs", 100), readings("others", 50)];
    const [ours] = rowsOf({ is: ">=", limit: 5, against: "others" }, ...taken);
    expect(ours).toMatchObject({ against: "others", ratio: 4, met: false });
  });

  it("tell what was promised and not measured", () => {
    const goal: Goal = { is: ">=", limit: 1, against: "theirs" };
    const rows = rowsOf(null, readings("ours", 1));
    const promised = { goals: { "ours, rate": goal, "ours, p99": goal } };
    expect(missing(promised, rows)).toEqual(["ours, p99"]);
  });

  it("name a case without variants by itself", () => {
    expect(rowsOf(null, readings("", 1))).toMatchObject([{ case: "rate" }]);
  });
});

describe("quantiles", () => {
  it("interpolate between neighbours", () => {
    expect(median([4, 1, 3, 2])).toBe(2.5);
    expect(quantile([10, 20, 30], 0.99)).toBeCloseTo(29.8);
    expect(() => median([])).toThrow(RangeError);
  });

  it.each([
    [1234.5, 1235],
    [12.345, 12.3],
    [0.012345, 0.0123],
    [0, 0],
  ])("round %d to %d", (value, expected) => {
    expect(rounded(value)).toBe(expected);
  });
});

describe("runs", () => {
  it("take the subjects in turn, after one run to warm up", async () => {
    const order: string[] = [];
    const told: string[] = [];
    const subject = (variant: string) => ({
      variant,
      measure: async () => [{ case: "rate", unit: "", value: order.push(variant) }],
    });
    const bench: Bench = {
      name: "b",
      question: "?",
      runs: 1,
      warmUps: 1,
      baseline: null,
      stage: async (_, measure) => {
        await measure(["A", "B"].map(subject));
        order.push("cleared up");
      },
    };
    const taken = await takeReadings(bench, {
      length: "short",
      runs: 2,
      operations: null,
      minutes: null,
      peers: false,
      tell: (line) => told.push(line),
    });
    expect(order).toEqual(["A", "B", "A", "B", "A", "B", "cleared up"]);
    expect(taken.map(({ value }) => value)).toEqual([3, 4, 5, 6]);
    expect(told).toEqual(["warming up", "run 1 of 2", "run 2 of 2"]);
  });
});

describe("the length of a benchmark", () => {
  async function progressOf(
    options: Partial<RunOptions>,
    { isSlow = false, runMs = 0, hasIntervals = false } = {},
  ): Promise<string> {
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const told: string[] = [];
    const subject = { variant: "", measure: async () => (vi.advanceTimersByTime(runMs), []) };
    const bench: Bench = {
      name: "b",
      question: "?",
      runs: 2,
      warmUps: 1,
      long: { runs: 3, warmUps: 2 },
      baseline: null,
      hasIntervals,
      stage: (_, measure) => measure([subject], { isSlow }),
    };
    const defaults = { length: "short", runs: null, operations: null, minutes: null, peers: false } as const;
    await takeReadings(bench, { ...defaults, ...options, tell: (line) => told.push(line) });
    return told.join(", ");
  }

  const LONG = "warming up, warming up, run 1 of 3, run 2 of 3, run 3 of 3";

  it.each([
    ["smoke", false, "run 1 of 1"],
    ["short", false, "warming up, run 1 of 2, run 2 of 2"],
    ["short", true, "run 1 of 1"],
    ["long", true, LONG],
  ] as const)("%s, with slow subjects: %s, gives %s", async (length, isSlow, progress) => {
    expect(await progressOf({ length }, { isSlow })).toBe(progress);
  });

  it("is cut on a slow machine only if it is short and the runs were not given", async () => {
    const slowMachine = { runMs: 200_000 };
    expect(await progressOf({}, slowMachine)).toBe("warming up, run 1 of 2, out of time after run 1");
    expect(await progressOf({ runs: 2 }, slowMachine)).toBe("warming up, run 1 of 2, run 2 of 2");
    expect(await progressOf({ length: "long" }, slowMachine)).toBe(LONG);
  });

  it("is never cut if the ratios have intervals", async () => {
    expect(await progressOf({}, { runMs: 200_000, hasIntervals: true })).toBe("warming up, run 1 of 2, run 2 of 2");
  });
});

describe("the table", () => {
  it("aligns numbers right and words left", () => {
    const goal: Goal = { is: ">=", limit: 3, against: "theirs" };
    const rows = rowsOf(goal, readings("ours", 12_000), readings("theirs", 6_000));
    expect(`\n${toTable(rows)}\n`).toBe(`
case          median        min – max  unit  ratio  against  goal        met
ours, rate    12,000  12,000 – 12,000  1/s     2 ×  theirs   ratio >= 3  NO
theirs, rate   6,000    6,000 – 6,000  1/s
`);
  });
});

describe("the program", () => {
  it("lists the benchmarks when none is named", async () => {
    const { code, stdout } = await runProgram();
    expect(code).toBe(0);
    expect(stdout).toMatch(/^ {2}commands {2,}What/m);
  });

  it.each([
    [["nonsense"], 'there is no benchmark "nonsense"'],
    [["commands", "--runs", "0"], "--runs must be an integer >= 1"],
    [["commands", "--minutes", "0"], "--minutes must be a number > 0"],
    [["commands", "--smoke", "--long"], "--smoke and --long exclude each other"],
    [["commands", "--smoke", "--save"], "cannot be saved"],
    [["routes", "--part", "idle"], "routes has no parts"],
    [["commands", "--against", "."], "--against is only for the benchmarks builds and service"],
    [["commands", "--profile", "."], "--profile is only for the benchmark service"],
    [["service", "--profile", ".", "--save"], "include the profiler, so they cannot be saved"],
    [["builds", "--against", ".", "--save"], "only a comparison with the previous release can be saved"],
    [["builds", "--against", "docs"], '--against must be the folder of a built fractal-tree, got "docs"'],
    [["all", "--json"], "--json is for one benchmark"],
  ])("refuses %j with its usage", async (args, message) => {
    const { code, stdout, stderr } = await runProgram(...args);
    expect(code).toBe(2);
    expect(stdout).toBe("");
    expect(stderr).toContain(message);
    expect(stderr).toContain("Usage: npm run bench");
  });

  it("measures commands between two processes over a real server, run as npm run bench does", async () => {
    await findNatsServer(); // The benchmark's own process could not skip this test.
    const options = ["--json", "--smoke"];
    const program = ["--import", "tsx", "benchmarks/main.ts"];
    const { code, stdout, stderr } = await run([...program, "commands", ...options]);
    expect([code, stderr]).toEqual([0, expect.stringContaining("run 1 of 1")]);
    expect(stderr).not.toContain("not measured");
    expect(stdout.trimEnd()).not.toContain("\n");
    const rows = JSON.parse(stdout) as readonly Row[];
    const sequential = rows.find((row) => row.case === "node.command(), 1 in flight, p50");
    expect(sequential).toEqual({
      bench: "commands",
      case: "node.command(), 1 in flight, p50",
      variant: "node.command()",
      reading: "1 in flight, p50",
      value: expect.any(Number),
      unit: "µs",
      against: "request()",
      ratio: expect.any(Number),
      goal: "ratio <= 1",
      met: expect.any(Boolean),
      min: expect.any(Number),
      max: expect.any(Number),
      runs: 1,
    });
    expect(rows.every(({ value }) => value > 0)).toBe(true);
  });
});
