/** Real nodes against a model of the nine rules of listed children. `FUZZ_RUNS` sets the number of histories. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { sized } from "../support/sample.js";
import { check } from "./listed-model/check.js";
import { DEFAULT_RUNS, RUNS_PER_LONG, longHistories, shortHistories } from "./listed-model/histories.js";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? sized({ sample: RUNS_PER_LONG, whole: DEFAULT_RUNS }));

it.each([
  { lists: "short lists", histories: shortHistories, numRuns: RUNS },
  {
    lists: "long lists that change while they start",
    histories: longHistories,
    numRuns: Math.ceil(RUNS / RUNS_PER_LONG),
  },
])("the children of $lists start, and get events and calls, as the model says", async ({ histories, numRuns }) => {
  const total = { all: 0, exact: 0 };
  const property = fc.asyncProperty(histories, async (history) => {
    const { all, exact } = await check(history);
    total.all += all;
    total.exact += exact;
  });
  await fc.assert(property, { numRuns });
  // A model that left most outcomes open would pass anything.
  expect(total.exact).toBeGreaterThanOrEqual(total.all / 2);
});
