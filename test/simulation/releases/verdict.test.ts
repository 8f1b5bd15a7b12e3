import { expect, test } from "vitest";
import { type Pair, verdictOf } from "./verdict.js";

function pairsOf(older: readonly number[], newer: readonly number[]): Pair[] {
  return older.map((count, index) => ({ older: count, newer: newer[index] ?? Number.NaN }));
}

function sixTimes(older: number, newer: number): Pair[] {
  return Array.from({ length: 6 }, () => ({ older, newer }));
}

test.each(["answers", "completed work", "kept data"] as const)("%s may fall by a tenth, and no further", (kind) => {
  expect(verdictOf(kind, sixTimes(100, 150))).toBe("no loss");
  expect(verdictOf(kind, sixTimes(100, 90))).toBe("no loss");
  expect(verdictOf(kind, sixTimes(100, 89))).toBe("loss");
});

test("one more repeated effect is a loss, and fewer are none", () => {
  expect(verdictOf("repeated effects", sixTimes(100, 101))).toBe("loss");
  expect(verdictOf("repeated effects", sixTimes(0, 0))).toBe("no loss");
  expect(verdictOf("repeated effects", sixTimes(100, 0))).toBe("no loss");
});

test("a small count that falls under every timing is a loss", () => {
  expect(verdictOf("completed work", sixTimes(1, 0))).toBe("loss");
});

test("a fall that lies within the scatter of the timings is undecided", () => {
  expect(verdictOf("answers", pairsOf([5, 2, 6, 3, 7, 4], [2, 4, 3, 5, 3, 3]))).toBe("undecided");
});

test("a fall that exceeds the scatter is a loss", () => {
  expect(verdictOf("answers", pairsOf([50, 20, 60, 30, 70, 40], [30, 9, 35, 12, 41, 25]))).toBe("loss");
});

test("a repeat under half of the timings becomes a loss with enough timings", () => {
  const halves = (length: number): Pair[] => Array.from({ length }, (_, index) => ({ older: 0, newer: index % 2 }));
  expect(verdictOf("repeated effects", halves(6))).toBe("undecided");
  expect(verdictOf("repeated effects", halves(24))).toBe("loss");
});

test("one timing alone proves no loss", () => {
  expect(verdictOf("answers", [{ older: 100, newer: 0 }])).toBe("undecided");
});
