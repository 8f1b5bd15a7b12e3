/** Workstreams under faults, in virtual time. `npm run simulate -- --workstreams` runs more seeds, and `--seed N` tells what happened. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { WORKSTREAM_MUTATIONS } from "./mutations.js";
import { WorkstreamsRun } from "./workstreams-run.js";

// In 689 the process that waits for the group is fenced, and started again.
it.each([1, 2, 3, 4, 5, 6, 7, 8, 689, 763, 7_024])("keeps every promise with seed %i", async (seed) => {
  const run = new WorkstreamsRun(seed);
  const { broken, calls } = await run.run();
  expect(broken, run.journal.join("\n")).toBeNull();
  expect(calls).toBeGreaterThan(0);
});

it("says the same of a seed each time", async () => {
  expect(await new WorkstreamsRun(9).run()).toEqual(await new WorkstreamsRun(9).run());
});

it.each(WORKSTREAM_MUTATIONS.flatMap(({ edits }) => edits))("has a mutation that fits $file", async (edit) => {
  const text = await readFile(edit.file, "utf8");
  expect(applyEdit(text, edit)).not.toBe(text);
});
