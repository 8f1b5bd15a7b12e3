import { expect, test } from "vitest";
import { sized } from "../../support/sample.js";
import { simulateEvents } from "./events-run.js";

/** The sample's themes have each kind of fault, and the whole has each theme. */
const SEEDS = sized({ sample: [3, 5, 6, 10, 11, 12, 13], whole: Array.from({ length: 24 }, (_, index) => index + 1) });

test.each(SEEDS)("events keep their rules under the faults of seed %i", async (seed) => {
  const { broken, calls, journal } = await simulateEvents(seed);
  const replay = `npm run simulate -- --events --seed ${seed}`;
  expect(broken[0]?.what, [...journal, replay].join("\n")).toBeUndefined();
  expect(calls).toBeGreaterThan(20);
});

test("a run of events replays from its seed", async () => {
  expect(await simulateEvents(13)).toEqual(await simulateEvents(13));
});
