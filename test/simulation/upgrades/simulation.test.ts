import { expect, test } from "vitest";
import { sized } from "../../support/sample.js";
import { simulateUpgrade } from "./upgrade-run.js";

/** Any seven seeds in a row have every change of the code. */
const SEEDS = Array.from({ length: sized({ sample: 7, whole: 70 }) }, (_, place) => place + 1);

test.each(SEEDS)("the deploy of seed %i is invisible", async (seed) => {
  const { broken } = await simulateUpgrade(seed);
  expect(broken, `Replay: npm run simulate -- --upgrades --seed ${seed}`).toEqual([]);
});

test("a deploy replays from its seed", async () => {
  expect(await simulateUpgrade(7)).toEqual(await simulateUpgrade(7));
});
