/** One setting of the table of access rules for each place of a rule. `whole-table.test.ts` has the others. */
import { expect, it } from "vitest";
import { wrongCellsOf } from "./stage.js";
import { DESK, HOME, nameOf, ROOT, type Setting, SITE } from "./table.js";

const SAMPLE: readonly Setting[] = [
  { replicas: 2, place: ROOT, rule: "authorize admits all but replicas", options: {} },
  { replicas: 1, place: HOME, rule: "confine grants all that it can", options: {} },
  { replicas: 2, place: DESK, rule: "authorize admits only replicas", options: {} },
  { replicas: 1, place: SITE, rule: "authorize admits no caller", options: {} },
];

it.for(SAMPLE.map((setting) => [nameOf(setting), setting] as const))("%s", async ([, setting]) => {
  expect(await wrongCellsOf(setting)).toEqual([]);
});
