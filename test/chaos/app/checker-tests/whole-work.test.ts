/** The rules of whole work get pairs of made-up histories: the first keeps the promise, the second breaks it. */
import { expect, it } from "vitest";
import { judge } from "../judge.js";
import { at, runWith, storedTask } from "./made-up-history.js";
import { APPROVAL_MS, type AppRecord, IMPORT_ROWS, type Stored } from "../records.js";

const rowsIf = (isBroken: boolean): number => (isBroken ? 3 : IMPORT_ROWS);

function approval(afterMs: number, state: string): AppRecord[] {
  const approved = at(1_000 + afterMs, { type: "approved", id: "a", calledMs: 1_000 }, "approver");
  return runWith([approved], { approvals: { a: { state, value: null } } });
}

function restoredWith(books: Partial<Stored>): AppRecord[] {
  const before = runWith([at(1_000, { type: "backingUp", how: "all" }), at(1_200, { type: "backedUp", how: "all" })]);
  const { stored } = before.at(-1) as AppRecord & { stored: Stored };
  const read = at(1_000_000, { type: "read", stored: { ...stored, ...books } });
  return [...before, at(900_000, { type: "restoring", how: "all" }), read];
}

it.each<[string, (isBroken: boolean) => AppRecord[]]>([
  ["with 3 of", (isBroken) => runWith([at(1_000, { type: "imported", id: "i", rows: rowsIf(isBroken) })])],
  ["with 3 of", (isBroken) => runWith([], { imports: { i: storedTask("completed", rowsIf(isBroken)) } })],
  ["approved in time, but is failed", (isBroken) => approval(500, isBroken ? "failed" : "completed")],
  ["approved in time, but is failed", (isBroken) => approval(isBroken ? 500 : APPROVAL_MS, "failed")],
  ["which no account has sent", (isBroken) => restoredWith({ events: isBroken ? [] : ["e"], notes: ["e"] })],
  ["no ledger has the note", (isBroken) => restoredWith({ events: ["e"], notes: isBroken ? [] : ["e"] })],
])("reports '%s' only for the history that breaks the promise (%#)", (message, history) => {
  const violationsIn = (isBroken: boolean) => judge(history(isBroken)).verdicts.flatMap(({ violations }) => violations);
  expect(violationsIn(false)).toEqual([]);
  expect(violationsIn(true)).toMatchObject([{ what: expect.stringContaining(message) }]);
});
