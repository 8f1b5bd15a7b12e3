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

test("damage may rise by a tenth, and not from nothing", () => {
  expect(verdictOf("damage", sixTimes(100, 0))).toBe("no loss");
  expect(verdictOf("damage", sixTimes(100, 110))).toBe("no loss");
  expect(verdictOf("damage", sixTimes(100, 111))).toBe("loss");
  expect(verdictOf("damage", sixTimes(0, 1))).toBe("loss");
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

test("one more wrong result is a loss, and fewer are none", () => {
  expect(verdictOf("wrong results", sixTimes(0, 1))).toBe("loss");
  expect(verdictOf("wrong results", sixTimes(5, 0))).toBe("no loss");
});

test("an exact count may neither fall nor rise", () => {
  expect(verdictOf("exact count", sixTimes(100, 99))).toBe("loss");
  expect(verdictOf("exact count", sixTimes(100, 100))).toBe("no loss");
  expect(verdictOf("exact count", sixTimes(100, 101))).toBe("loss");
});

test.each(["latency", "scheduled delay"] as const)("a %s may rise by a tenth or by 5 ms, and no further", (kind) => {
  expect(verdictOf(kind, sixTimes(1_000, 1_100))).toBe("no loss");
  expect(verdictOf(kind, sixTimes(1_000, 1_101))).toBe("loss");
  expect(verdictOf(kind, sixTimes(2, 7))).toBe("no loss");
  expect(verdictOf(kind, sixTimes(2, 8))).toBe("loss");
});

test("a latency may fall, but a scheduled delay may not", () => {
  expect(verdictOf("latency", sixTimes(1_000, 500))).toBe("no loss");
  expect(verdictOf("scheduled delay", sixTimes(1_000, 500))).toBe("loss");
});

test("a time is a loss only if it exceeds its limit by more than the scatter", () => {
  const older = [100, 100, 100, 100, 100, 100];
  expect(verdictOf("latency", pairsOf(older, [108, 116, 108, 116, 108, 116]))).toBe("undecided");
  expect(verdictOf("latency", pairsOf(older, [128, 136, 128, 136, 128, 136]))).toBe("loss");
});
