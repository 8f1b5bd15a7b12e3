import { expect, it } from "vitest";
import { isDefaultLogLine } from "../../src/base/logging/process-warnings.js";
import { unexpectedStderr } from "../support/failure-warnings.js";

const FAILURE = "(node:7) [step.failed] FractalTreeWarning: step a failed: busy\nError: busy\n    at a (a.js:1:1)\n";
const BUG = "(node:7) [BACKGROUND_ERROR] FractalTreeWarning: a listener failed\n";

it("excuses the failures that an example causes", () => {
  expect(unexpectedStderr("workflow-patterns", FAILURE)).toBe("");
});

it("excuses no other warning, and no failure of a healthy example", () => {
  expect(unexpectedStderr("workflow-patterns", FAILURE + BUG)).toBe(BUG);
  expect(unexpectedStderr("rolling-deploy", FAILURE)).toBe(FAILURE);
});

it("excuses only the one warning that a program provokes", () => {
  const drill = "(node:7) [node.failed] FractalTreeWarning: node failed: drill (path shop)\n";
  const other = drill.replace("drill", "no database");
  expect(unexpectedStderr("model-based-test", drill + other + FAILURE)).toBe(other + FAILURE);
});

const REPLACED = "(node:7) [app.rootReplaced] FractalTreeWarning: this replica has replaced the root on shop.a\n";

it("excuses a replaced root in the example that kills one", () => {
  expect(unexpectedStderr("singleton", REPLACED + FAILURE)).toBe("");
});

it("excuses a replaced root in no other example", () => {
  expect(unexpectedStderr("stock", REPLACED)).toBe(REPLACED);
});

const OFFLINE =
  "(node:6) [child.lost] FractalTreeWarning: hq.village is gone without an orderly stop\n" +
  "(node:7) [parent.missing] FractalTreeWarning: hq.village runs autonomously until it can join: its parent hq has never answered\n";

it("excuses the outage of the site that the fleet example kills and boots offline", () => {
  expect(unexpectedStderr("fleet/main", OFFLINE)).toBe("");
});

it("excuses the outage of no other site, and in no healthy example", () => {
  const harbour = OFFLINE.replaceAll("village", "harbour");
  expect(unexpectedStderr("fleet/main", harbour)).toBe(harbour);
  expect(unexpectedStderr("rolling-deploy", OFFLINE)).toBe(OFFLINE);
});

const warning = (fields: object) => Object.assign(new Error("text"), { name: "FractalTreeWarning" }, fields);

it("excuses the log events of a node without a logger", () => {
  expect(isDefaultLogLine(warning({ code: "child.lost" }))).toBe(true);
});

it.each([
  { code: "child.lost", cause: new Error("uncaught") },
  { code: "BACKGROUND_ERROR" },
  { code: "child.lost", name: "MaxListenersExceededWarning" },
  {},
])("takes no other process warning for a log event: %o", (fields) => {
  expect(isDefaultLogLine(warning(fields))).toBe(false);
});
