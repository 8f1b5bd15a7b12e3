/** The simulator finds bugs: a few known ones are switched on, each in a copy of the sources. `npm run simulate -- --mutations` tries all. */
import { describe, expect, it } from "vitest";
import { MUTATIONS, runMutation } from "./mutations/run-mutations.js";

/** Those that are noticed after a few seeds. */
const QUICK = ["ack-before-run", "epoch-reset-on-restart", "no-retransmission", "restart-after-shutdown"];

describe("the simulator notices", () => {
  it.each(QUICK)("%s", async (name) => {
    const mutation = MUTATIONS.find((each) => each.name === name);
    expect.assert(mutation !== undefined);
    const { caughtBy } = await runMutation(mutation, { jobs: 1 });
    expect(caughtBy?.broken).not.toEqual([]);
    expect(caughtBy?.seed).toBeLessThanOrEqual(mutation.withinSeeds);
  });
});
