/** The log's simulator finds a few of its known bugs, each in a copy of the sources. */
import { expect, it } from "vitest";
import { LOG_MUTATIONS } from "./mutations.js";
import { runAgreementMutation } from "../../coordination/simulation/mutations/run-mutation.js";

it.each(["lead-without-after", "no-chain", "answered-from-memory", "lease-ends-on-closed-connections"])(
  "notices %s",
  async (name) => {
    const mutation = LOG_MUTATIONS.find((each) => each.name === name);
    expect.assert(mutation !== undefined);
    expect((await runAgreementMutation(mutation, { jobs: 1 })).caughtBy?.broken).not.toEqual([]);
  },
);
