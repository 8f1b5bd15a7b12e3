/** Backlogs under faults, in virtual time. `npm run simulate -- --backlog` runs more. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../../simulation/mutations/mutation.js";
import { BacklogRun } from "./backlog-run.js";
import { BACKLOG_MUTATIONS } from "./mutations.js";

it.each([1, 2, 3, 4, 5, 6])("seed %i keeps every promise", async (seed) => {
  const run = new BacklogRun(seed);
  expect((await run.run()).broken, run.journal.join("\n")).toEqual([]);
});

it("a slow creation is not placed before a retry that has joined its lane meanwhile", async () => {
  expect((await new BacklogRun(302_369).run()).broken).toEqual([]);
});

it("a slow creation keeps its place in an overflow that a task without a sequence has opened", async () => {
  expect((await new BacklogRun(402_053).run()).broken).toEqual([]);
});

it("a list has the tasks of a lane that a cancellation has emptied meanwhile", async () => {
  expect((await new BacklogRun(15).run()).broken).toEqual([]);
});

it("a seed is the same each time", async () => {
  expect(await new BacklogRun(9).run()).toEqual(await new BacklogRun(9).run());
});

it("the known bugs fit the sources", () => {
  for (const edit of BACKLOG_MUTATIONS.flatMap(({ edits }) => edits)) {
    expect(() => applyEdit(readFileSync(edit.file, "utf8"), edit)).not.toThrow();
  }
});
