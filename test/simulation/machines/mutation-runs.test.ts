/** The simulation of trees of machines notices each of its known bugs. */
import { expect, it } from "vitest";
import { MACHINES } from "./simulation.js";

it.each(MACHINES.mutations)("the simulation of machines notices $name", async (mutation) => {
  const { caughtBy } = await MACHINES.runMutation(mutation, { jobs: 1 });
  expect(caughtBy?.seed).toBeLessThanOrEqual(mutation.withinSeeds);
});
