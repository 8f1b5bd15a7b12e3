/** Durable actors under faults. `npm run simulate -- --actors` runs more, and `--actors --seed N` tells what happened. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { sample } from "../../support/sample.js";
import { ActorsRun } from "./actors-run.js";
import { HandoffsRun } from "./handoffs/handoffs-run.js";
import { ACTOR_MUTATIONS } from "./mutations.js";

// The even seeds play one scenario each.
it.each([...sample([1, 3], 1), 61, 2, 4, 6, 8, 10, 12, 14, 26])("keeps the invariants with seed %i", async (seed) => {
  expect((await new ActorsRun(seed).run()).broken).toEqual([]);
});

it("checks events that the actors send to nodes", async () => {
  const run = new ActorsRun(3);
  await run.run();
  expect(run.journal.lines).toContainEqual(expect.stringMatching(/the sendToNode of .* arrives/));
});

it("does not count the mark of a live host that has lost its shard as a crash", async () => {
  expect((await new ActorsRun(9968).run()).broken).toEqual([]);
});

it.each(sample([5, 15, 25], 1))("keeps the invariants of tasks and runs with seed %i", async (seed) => {
  expect((await new HandoffsRun(seed).run()).broken).toEqual([]);
});

it.each([
  ["actors", () => new ActorsRun(7)],
  ["tasks and runs", () => new HandoffsRun(5)],
])("replays a seed of %s exactly", async (_, start) => {
  const [first, second] = [start(), start()];
  expect(await first.run()).toEqual(await second.run());
  expect(first.journal.lines).toEqual(second.journal.lines);
});

it("has mutations that fit the sources", () => {
  for (const edit of ACTOR_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = readFileSync(new URL(`../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
