/** The simulation of events notices each of its known bugs. */
import { expect, it } from "vitest";
import { EVENTS } from "./simulation.js";

it.each(EVENTS.mutations)("the simulation of events notices $name", async (mutation) => {
  const { caughtBy } = await EVENTS.runMutation(mutation, { jobs: 1 });
  expect(caughtBy?.seed).toBeLessThanOrEqual(mutation.withinSeeds);
});
