/** The default histories of the property test notice a bug against each rule of listed children. */
import { expect, it } from "vitest";
import { compiledSimulation } from "../../simulation/compiled-simulation.js";
import { LISTED_MUTATIONS } from "./mutations.js";
import { replay } from "./replay.js";

const FOLDER = "test/machine-nodes/listed-model";

const LISTED = compiledSimulation({
  what: "the rules of listed children",
  folder: FOLDER,
  copied: [FOLDER],
  mutations: LISTED_MUTATIONS,
  unit: "messages",
  replay,
});

it.each(LISTED_MUTATIONS)("the model of listed children notices $name", async (mutation) => {
  const { caughtBy } = await LISTED.runMutation(mutation, { jobs: 1 });
  expect(caughtBy?.broken).toMatchObject([{ invariant: "model" }]);
});
