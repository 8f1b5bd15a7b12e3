/** Queues with and without a backlog. `npm run simulate -- --turns` runs more. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../../simulation/mutations/mutation.js";
import { TURNS_MUTATIONS } from "./mutations.js";
import { runTurns } from "./turns-run.js";

it.each(Array.from({ length: 20 }, (_, index) => index + 1))("seed %i starts each task near its place", (seed) => {
  const { broken, journal } = runTurns(seed);
  expect(broken, journal.join("\n")).toEqual([]);
});

it("a seed is the same each time", () => {
  expect(runTurns(9)).toEqual(runTurns(9));
});

it("the known bugs fit the sources", () => {
  for (const edit of TURNS_MUTATIONS.flatMap(({ edits }) => edits)) {
    expect(() => applyEdit(readFileSync(edit.file, "utf8"), edit)).not.toThrow();
  }
});
