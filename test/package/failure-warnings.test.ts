import { expect, it } from "vitest";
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
