/** The check of a chaos run must fail where something is wrong. */
import { expect, test } from "vitest";
import { checkAgreement } from "./check.js";
import { type AgreementRecord, COUNTERS } from "./records.js";

function addition(atMs: number, token: number, count: number): readonly AgreementRecord[] {
  return COUNTERS.flatMap((counter) => [
    { type: "granted", process: "a", atMs, calledMs: atMs, counter, token },
    { type: "adding", process: "a", atMs, counter, token, count },
    { type: "added", process: "a", atMs, counter, token, count },
  ]);
}

const violationsOf = (count: number, ...additions: (readonly AgreementRecord[])[]): readonly string[] =>
  checkAgreement(additions.flat(), { file: count, claim: count, sql: count, rows: count }).violations;

test("finds a lost update, a token that was given twice, and a run in which nothing was done", () => {
  expect(violationsOf(2, addition(1, 1, 1), addition(2, 2, 2))).toEqual([]);
  expect(violationsOf(1, addition(1, 1, 1), addition(2, 2, 1))).toContain("an update of file was lost");
  expect(violationsOf(2, addition(1, 1, 1), addition(2, 1, 2))).toContain("1 tokens of sql were given twice");
  expect(violationsOf(0)).toContain("nobody has added to sql: the run proves nothing");
});
