import { expect, test } from "vitest";
import { classifyProbe, limitAfter } from "../../../src/tree/session/link-limit.js";

test.each([
  { hasArrived: false, isLate: false, outcome: "pending", limits: [100, 100] },
  { hasArrived: false, isLate: true, outcome: "overdue", limits: [50, 100] },
  { hasArrived: true, isLate: true, outcome: "slow", limits: [50, 200] },
  { hasArrived: true, isLate: false, outcome: "fast", limits: [100, 200] },
] as const)("a probe that is $outcome turns a limit of 100 into $limits", ({ hasArrived, isLate, outcome, limits }) => {
  expect(classifyProbe(hasArrived, isLate)).toBe(outcome);
  expect([50, 200].map((fittingBytes) => limitAfter(outcome, 100, fittingBytes))).toEqual(limits);
});
