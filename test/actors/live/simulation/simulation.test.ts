/** Live actors under faults. `npm run simulate -- --live` runs more seeds, and `--live --seed N` tells what happened. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../../simulation/mutations/mutation.js";
import { sample } from "../../../support/sample.js";
import { LiveRun } from "./live-run.js";
import { LIVE_MUTATIONS } from "./mutations.js";
import { RoomRun } from "./rooms/room-run.js";

it.each(sample([1, 2, 3, 4, 5, 6], 1))("keeps the promises with seed %i", async (seed) => {
  expect((await new LiveRun(seed).run()).broken).toEqual([]);
});

it.each(sample([2, 3, 7, 10], 2))("keeps the promises of rooms with seed %i", async (seed) => {
  expect((await new RoomRun(seed).run()).broken).toEqual([]);
});

it("reports a killed replica's actor as gone without waiting for a call to that replica", async () => {
  expect((await new LiveRun(36).run()).broken).toEqual([]);
});

it("lets the later start win although the earlier one's report is held up twice", async () => {
  expect((await new LiveRun(20_216).run()).broken).toEqual([]);
});

it("finds an actor that started while the root was paused", async () => {
  expect((await new LiveRun(20_668).run()).broken).toEqual([]);
});

it("keeps a replica that is back from a cut, although the notice of its silence is repeated", async () => {
  expect((await new LiveRun(21_457).run()).broken).toEqual([]);
});

it("applies no event whose timeout fires in the same turn as a start", async () => {
  expect((await new LiveRun(21_661).run()).broken).toEqual([]);
});

it.each([LiveRun, RoomRun])("replays a seed exactly (%#)", async (Run) => {
  const [first, second] = [new Run(9), new Run(9)];
  expect(await first.run()).toEqual(await second.run());
  expect(first.history.journal).toEqual(second.history.journal);
});

it("has mutations that fit the sources", () => {
  for (const edit of LIVE_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = readFileSync(new URL(`../../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
