import { expect, test } from "vitest";
import { simulateFleet } from "./fleet-run.js";

test.each([1, 2, 3])("a fleet survives the faults of seed %i", async (seed) => {
  const { broken, calls } = await simulateFleet(seed);
  expect(broken).toEqual([]);
  expect(calls).toBeGreaterThan(0);
});

test("a fleet replays from its seed", async () => {
  expect(await simulateFleet(4)).toEqual(await simulateFleet(4));
});
