import { expect, test } from "vitest";
import { afterSettlement, classifySettlement } from "../../../machines/tasks/links/settlement.js";

const SAME_ROUND = { state: "unfinished", round: 1 } as const;
const RETRIED = { state: "unfinished", round: 2 } as const;

test.each([
  [SAME_ROUND, { completed: "ends", failed: "ends", none: "stillOpen" }],
  [RETRIED, { completed: "ends", failed: "stillOpen", none: "stillOpen" }],
  [{ state: "completed" }, { completed: "duplicate", failed: "duplicate", none: "duplicate" }],
  [{ state: "givenUp" }, { completed: "late", failed: "duplicate", none: "duplicate" }],
] as const)("a report of round 1 settles the original %j as %j", (original, expected) => {
  for (const copy of ["completed", "failed", "none"] as const)
    expect(classifySettlement({ copy, round: 1 }, original), copy).toBe(expected[copy]);
});

test.each([
  ["an ended original", "completed", { isUnfinished: false }, false, true],
  ["an original that has ended, and was then retried", "failed", { isUnfinished: false, claimRound: 2 }, true, true],
  ["a lost copy", "none", {}, true, false],
  ["a lost copy without a claim", "none", { claimRound: null }, false, false],
  ["a withdrawn round without a copy", "none", { isWithdrawn: true }, false, false],
  ["a failure whose retry is claimed", "failed", { claimRound: 2 }, true, false],
  ["a failure whose retry waits", "failed", { claimRound: null }, false, true],
  ["a failure with its own round's claim", "failed", {}, false, true],
] as const)("the link follows up on %s", (_, copy, change, keepsClaim, releasesCopy) => {
  const link = { isUnfinished: true, isWithdrawn: false, claimRound: 1, ...change };
  expect(afterSettlement({ copy, round: 1 }, link)).toEqual({ keepsClaim, releasesCopy });
});
