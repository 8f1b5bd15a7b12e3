/** The options `runMs`, `attempts` and `backoffMs`, which releases up to 0.12.0 have stored, still take effect. */
import { expect, test } from "vitest";
import { INBOX } from "../../../machines/tasks/backlog/contract.js";
import { declareBy, withTaskOfJson } from "../../../src/tasks/backlog/json-row.js";

const FORMER = { runMs: 30, attempts: 2, backoffMs: 10 };
const TERMS = { runMs: 30, attemptsMax: 2, backoffMs: 10 };

const CASES: readonly (readonly [defaults: object, options: object, terms: object])[] = [
  [{ priority: 1 }, FORMER, { ...TERMS, priority: 1 }],
  [FORMER, {}, TERMS],
  [{ timeoutMs: 9, retry: { maxAttempts: 9, initialDelayMs: 9 } }, FORMER, TERMS],
  [FORMER, { timeoutMs: 7, retry: { maxAttempts: 7 } }, { runMs: 7, attemptsMax: 7, backoffMs: 10 }],
  [{ attempts: 9, backoffMs: 9 }, { backoffMs: 0 }, { attemptsMax: 9, backoffMs: 0 }],
  [{ cost: 2 }, { backoffMs: 9, retry: { maxDelayMs: 7 } }, { cost: 2, backoffMs: 7, retry: { maxDelayMs: 7 } }],
];

function termsOfRow(options: object, defaults?: object): unknown {
  const row = { lane: INBOX, number: 1, id: "one", task: null, json: JSON.stringify({ type: "mail", options }) };
  return withTaskOfJson(row, (name) => defaults && { name, defaults }).task?.[1];
}

test("in a row of create_task whose type has no declaration", () => {
  expect(termsOfRow(FORMER)).toEqual({ ...TERMS, givenOptions: JSON.stringify(FORMER) });
});

test.for(CASES)("in the recorded declaration %j and a row with %j", ([defaults, options, terms]) => {
  expect(termsOfRow(options, defaults)).toEqual(terms);
});

test.for(CASES)("in the recorded declaration %j and the givenOptions %j", ([defaults, options, terms]) => {
  const declare = declareBy(new Map([["mail", defaults]]));
  expect(declare("mail", JSON.stringify(options))).toEqual({ id: "", type: "mail", ...terms });
});
