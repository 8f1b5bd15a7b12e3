import { expect, test } from "vitest";
import { simulateChildren } from "./children-run.js";

test.each([1, 2, 3, 4])("a parent's machine knows its children under the faults of seed %i", async (seed) => {
  const { broken, calls } = await simulateChildren(seed);
  expect(broken).toEqual([]);
  expect(calls).toBeGreaterThan(50);
});

test("a parent and its children replay from their seed", async () => {
  expect(await simulateChildren(5)).toEqual(await simulateChildren(5));
});
