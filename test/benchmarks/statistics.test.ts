/** The ratios and confidence intervals by which two builds are compared. */
import { describe, expect, it } from "vitest";
import { type Bench, takeReadings } from "../../benchmarks/harness/bench.js";
import { toRows } from "../../benchmarks/harness/rows.js";
import { estimateRatio } from "../../benchmarks/harness/statistics.js";
import { toTable } from "../../benchmarks/harness/table.js";

describe("the estimate of a ratio", () => {
  it("lets a half and a double cancel out", () => {
    expect(estimateRatio([0.5, 2]).ratio).toBeCloseTo(1, 10);
  });

  it("has no interval for one sample", () => {
    expect(estimateRatio([1.5])).toEqual({ ratio: expect.closeTo(1.5, 10) });
  });

  it.each([
    [2, 12.706],
    [3, 4.303],
    [4, 3.182],
    [5, 2.776],
    [6, 2.571],
    [8, 2.365],
    [24, 2.069],
    [121, 1.98],
  ])("from %i samples reaches %f standard errors to each side", (count, studentT) => {
    // The logarithms of these samples have a mean of 1 and a standard error of 1.
    const samples = [Math.exp(count), ...Array.from({ length: count - 1 }, () => 1)];
    const bounds = estimateRatio(samples).interval?.map((bound) => Math.log(bound));
    expect(bounds).toEqual([expect.closeTo(1 - studentT, 2), expect.closeTo(1 + studentT, 2)]);
  });
});

it("a benchmark with intervals finds a loss of 3.4% while the machine's speed changes tenfold", async () => {
  const costs = [
    { new: 103, old: 100 },
    { new: 1_042, old: 1_000 },
    { new: 309, old: 300 },
  ];
  const runs = costs.map((run) =>
    Object.entries(run).map(([variant, value]) => ({ variant, case: "CPU", unit: "µs", value })),
  );
  const bench: Bench = {
    name: "b",
    question: "?",
    runs: 3,
    warmUps: 0,
    baseline: "old",
    hasIntervals: true,
    goals: { "new, CPU": { is: "<=", limit: 1.03, against: "old" } },
    stage: (_, measure) => measure([{ variant: "", measure: async () => runs.shift() ?? [] }]),
  };
  const options = { length: "short", runs: null, operations: null, minutes: null, peers: false } as const;
  const rows = toRows(bench, await takeReadings(bench, { ...options, tell: () => {} }));
  expect(rows).toMatchObject([{ ratio: 1.034, interval: [1.017, 1.051], met: false }, { ratio: null }]);
  expect(toTable(rows)).toContain("1.034 × (1.017 – 1.051)");
});
