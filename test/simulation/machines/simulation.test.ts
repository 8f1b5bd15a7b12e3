import { expect, test } from "vitest";
import { simulateMachines } from "./machines-run.js";

test.each([1, 2, 4, 6])("a tree of machines survives the faults of seed %i", async (seed) => {
  const { broken, calls } = await simulateMachines(seed);
  expect(broken).toEqual([]);
  expect(calls).toBeGreaterThan(20);
});

test("a tree of machines replays from its seed", async () => {
  expect(await simulateMachines(5)).toEqual(await simulateMachines(5));
});
