import { expect, test } from "vitest";
import { sample } from "../../support/sample.js";
import { simulateLinks } from "./links-run.js";

test.each(sample([1, 2, 3, 4], 1))("linked sites survive the faults of seed %i", async (seed) => {
  const { broken, calls } = await simulateLinks(seed);
  expect(broken).toEqual([]);
  expect(calls).toBeGreaterThan(30);
});

test("linked sites replay from their seed", async () => {
  expect(await simulateLinks(5)).toEqual(await simulateLinks(5));
});
