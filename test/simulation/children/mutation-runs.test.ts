/** The simulation of a parent and its children notices each of its known bugs. */
import { expect, it } from "vitest";
import { CHILDREN } from "./simulation.js";

it.each(CHILDREN.mutations)("the simulation of children notices $name", async (mutation) => {
  const { caughtBy } = await CHILDREN.runMutation(mutation, { jobs: 1 });
  expect(caughtBy?.seed).toBeLessThanOrEqual(mutation.withinSeeds);
});
