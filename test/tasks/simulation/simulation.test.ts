/** Boards under all faults, in virtual time. `npm run simulate -- --tasks` runs more, `--tasks --seed N` tells what happened. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { sample } from "../../support/sample.js";
import { BoardRun } from "./board-run.js";
import { BOARD_MUTATIONS } from "./mutations.js";

// In 238 a failure is reported under a second lease. In 550 a lease ends while a batch is too large.
// In 301 an earlier attempt's checkpoint arrives after that of a later one.
// In 1,211 a task is cancelled while the answer to the claim that won it is under way.
it.each([...sample([1, 2, 3, 4, 5, 6, 7, 8], 1), 238, 301, 550, 1_211])("seed %i keeps every promise", async (seed) => {
  const run = new BoardRun(seed);
  const { broken, calls } = await run.run();
  expect(broken, run.journal.join("\n")).toEqual([]);
  expect(calls).toBeGreaterThan(0);
});

it("a seed is the same each time", async () => {
  expect(await new BoardRun(9).run()).toEqual(await new BoardRun(9).run());
});

it("the known bugs fit the sources", () => {
  for (const edit of BOARD_MUTATIONS.flatMap(({ edits }) => edits)) {
    expect(() => applyEdit(readFileSync(edit.file, "utf8"), edit)).not.toThrow();
  }
});
