/** The rule of checkpoints gets pairs of made-up histories: the first keeps the promises, the second breaks one. */
import { expect, it } from "vitest";
import { History } from "../history.js";
import { at, runWith, storedTask } from "./made-up-history.js";
import type { AppRecord } from "../records.js";
import { checkpoints } from "../rules/checkpoints.js";

const attempt = (sinceMs: number) => ({ id: "s", sinceMs });
const ran = (atMs: number, sinceMs: number) => at(atMs, { type: "checkpointRan", ...attempt(sinceMs), name: "plan" });
const saw = (atMs: number, value: string) =>
  at(atMs, { type: "checkpointResolved", ...attempt(atMs - 100), name: "plan", value });
const savedReport = at(1_500, { type: "checkpointResolved", ...attempt(900), name: "report", value: "report" });
const returned = (atMs: number) => at(atMs, { type: "surveyReturned", ...attempt(900) });
const afterStoring = (...records: AppRecord[]) => runWith([saw(1_000, "a"), ...records]);

function restored(backupMs: number): AppRecord[] {
  return [
    at(backupMs, { type: "backingUp", how: "all" }),
    at(backupMs + 200, { type: "backedUp", how: "all" }),
    at(70_000, { type: "restoring", how: "all" }),
  ];
}

function afterWake(state: string | null, withCheckpoints: string[]): AppRecord[] {
  const tasks = state === null ? {} : { s: storedTask(state) };
  return runWith([at(1_000, { type: "surveyWoken", id: "s" })], { surveys: { tasks, withCheckpoints } });
}

const PAIRS: readonly (readonly [message: string, history: (isBroken: boolean) => AppRecord[]])[] = [
  ["ran again", (isBroken) => afterStoring(ran(2_000, isBroken ? 1_100 : 950))],
  ["ran again", (isBroken) => afterStoring(ran(2_000, 1_100), returned(isBroken ? 2_100 : 1_900))],
  ["ran again", (isBroken) => afterStoring(...restored(isBroken ? 1_100 : 900), returned(3_000), ran(72_000, 71_000))],
  ["two values", (isBroken) => afterStoring(saw(2_000, isBroken ? "b" : "a"))],
  ["two values", (isBroken) => afterStoring(saw(2_000, "b"), returned(isBroken ? 2_100 : 1_900))],
  ["two values", (isBroken) => afterStoring(savedReport, returned(1_900), saw(2_000, isBroken ? "report" : "b"))],
  ["was woken, but is delayed", (isBroken) => afterWake(isBroken ? "delayed" : "completed", [])],
  ["left checkpoints behind", (isBroken) => afterWake("completed", isBroken ? ["s"] : [])],
  ["left checkpoints behind", (isBroken) => afterWake(null, isBroken ? ["s"] : [])],
];

function violationsIn(records: AppRecord[]): string[] {
  return [...checkpoints(new History(records))].flatMap((finding) =>
    finding.verdict === "broken" ? finding.what : [],
  );
}

it.each(PAIRS)("reports '%s' only for the history that breaks the promise (%#)", (message, history) => {
  expect(violationsIn(history(false))).toEqual([]);
  expect(violationsIn(history(true))).toEqual([expect.stringContaining(message)]);
});
