/** Every cell of the table of access rules. `sample.test.ts` is the quick part of it. */
import { expect, it } from "vitest";
import { wrongCellsOf } from "./stage.js";
import { nameOf, SETTINGS } from "./table.js";

it.for(SETTINGS.map((setting) => [nameOf(setting), setting] as const))("%s", async ([, setting]) => {
  expect(await wrongCellsOf(setting)).toEqual([]);
});
