/** What users pass in place of a whole report gets a clear error, or is accepted. */
import { beforeAll, expect, it } from "vitest";
import { createMachine } from "xstate";
import { type CrashReport, replayCrash } from "../../../src/testing/index.js";
import { REPORT_LENGTH_MAX } from "../../../src/statechart/crash/crash-report.js";
import { crashOfChild } from "./crashed.js";

const tillWith = (context: object) =>
  createMachine({ id: "till", context, on: { go: { guard: ({ event }) => event["basket"].isEmpty } } });
const till = tillWith({ guest: "g-7f3a" });
let report: CrashReport;

beforeAll(async () => {
  report = await crashOfChild(till, [{ type: "scan" }, { type: "go" }]);
});

const explained = (crash: unknown) => ({ path: "shop.till", revealsPayloads: true, crash });
const nested = (levels: number) => Array.from({ length: levels }).reduce((inner) => [inner], []);

it.each<[string, (whole: CrashReport) => object | string]>([
  ["its JSON, saved with a byte order mark", (whole) => `\uFEFF${JSON.stringify(whole)}\r\n`],
  ["the payload", (value) => ({ kind: "shown", value })],
  ["the output of machine explain --json", (value) => explained({ kind: "shown", value })],
  [
    "the output of explain machine --json",
    (value) => ({ kind: "machine", facts: explained({ kind: "shown", value }) }),
  ],
  ["the log line", (whole) => ({ level: 50, event: "machine.crashed", report: whole })],
])("accepts %s", async (_, wrap) => {
  await expect(replayCrash(till, wrap(report))).rejects.toThrow("isEmpty");
});

it.each<[string, (whole: CrashReport) => unknown]>([
  ["only a node with revealPayloads", () => undefined],
  ["only a node with revealPayloads", () => null],
  ["no field version", () => []],
  ["not valid JSON", (whole) => JSON.stringify(whole).slice(0, -20)],
  ["its version is 3", (whole) => ({ ...whole, version: 3 })],
  ["its version is 3", () => ({ version: 3 })],
  ["its field proof", (whole) => ({ ...whole, proof: undefined })],
  ["its field inner", (whole) => ({ ...whole, inner: [{}] })],
  ["too large", (whole) => ({ ...whole, context: "x".repeat(5_000_000) })],
  ["too large", (whole) => ({ ...whole, context: Array.from({ length: 900_000 }, () => 0) })],
  ["nested more than 200 levels", (whole) => ({ ...whole, context: nested(100_000) })],
  ["marker at context.at is damaged", (whole) => ({ ...whole, context: { at: { fractal$: ["Time", "1"] } } })],
  ["its event has no type", (whole) => ({ ...whole, event: {} })],
  ["field earlier is missing or damaged", (whole) => ({ ...whole, earlier: { ...whole.earlier, steps: [null] } })],
  ["this output has none", () => explained(undefined)],
  ["revealPayloads and logCrashReports", () => ({ event: "machine.crashed" })],
  ["has withheld it", () => explained({ kind: "withheld" })],
  ["has cut it", () => ({ kind: "cut", text: "{", length: 70_000 })],
])("rejects with: %s (%#)", async (problem, damage) => {
  const error = await replayCrash(till, damage(report) as object).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: "INVALID_OPTION", message: expect.stringContaining(problem) });
  expect(String(error)).not.toContain("g-7f3a");
});

it("never passes, whichever field is lost or replaced", async () => {
  for (const name of Object.keys(report)) {
    for (const value of [undefined, null, -1, "x", [], [[7]], {}]) {
      const error = await replayCrash(till, { ...report, [name]: value }).catch((thrown: unknown) => thrown);
      expect(`${name}: ${String(error)}`).toMatch(/: (InvalidOptionError|WrongStateError|Error: .*isEmpty)/s);
    }
  }
});

it.each([
  { text: '"\n'.repeat(15_000) },
  Object.fromEntries(Array.from({ length: 20_000 }, (_, index) => [`f${index}`, undefined])),
  Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`f${index}`, "x".repeat(1_000)])),
  { deep: Array.from({ length: 44 }).reduce((inner) => new Map([[1, inner]]), 0) },
])("a node makes none that is too large or too deep (%#)", async (context) => {
  const scans = Array.from({ length: 25 }, () => ({ type: "scan", code: "9".repeat(5_000) }));
  const large = await crashOfChild(tillWith(context), [...scans, { type: "go" }]);
  expect(JSON.stringify(large).length).toBeLessThanOrEqual(REPORT_LENGTH_MAX);
  await expect(replayCrash(tillWith(context), large)).rejects.toThrow("isEmpty");
});
