/** The table of access rules. `sample.test.ts` always has one setting for each place of a rule. */
import { expect, it } from "vitest";
import { sample } from "../../support/sample.js";
import { wrongCellsOf } from "./stage.js";
import { nameOf, SETTINGS } from "./table.js";

it.for(sample(SETTINGS, 9).map((setting) => [nameOf(setting), setting] as const))("%s", async ([, setting]) => {
  expect(await wrongCellsOf(setting)).toEqual([]);
});
