/** Random DAGs under faults. `npm run simulate -- --workflows` runs more, `--workflows --seed N` tells what happened. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { sample, sized } from "../../support/sample.js";
import { runCore } from "./core-run.js";
import { FamilyRun } from "./family-run.js";
import { WORKFLOW_MUTATIONS } from "./mutations.js";
import { PaymentRun } from "./payment-run.js";
import { SchedulingRun } from "./scheduling-run.js";
import { WorkflowsRun } from "./workflows-run.js";

const FAMILY_SEEDS = sized({ sample: 2, whole: 5 });
const PAYMENT_SEEDS = sized({ sample: 5, whole: 20 });
const CORE_SEEDS = sized({ sample: 30, whole: 100 });

it.each(sample([1, 2], 1))("keeps every promise with seed %i", async (seed) => {
  expect((await new WorkflowsRun(seed).run()).broken).toBeNull();
});

it.each(sample([10, 11, 12, 13, 14], 2))("keeps the scheduling rules with seed %i", async (seed) => {
  await expect(new SchedulingRun(seed).run()).resolves.toBeUndefined();
});

it(`undoes children before their parent through crashes, with ${FAMILY_SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= FAMILY_SEEDS; seed += 1)
    await expect(new FamilyRun(seed).run(), `seed ${seed}`).resolves.toBeUndefined();
});

it(`keeps the customer's balance right through retries, undos and re-runs, with ${PAYMENT_SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= PAYMENT_SEEDS; seed += 1)
    await expect(new PaymentRun(seed).run(), `seed ${seed}`).resolves.toBeUndefined();
});

it(`keeps the core's promises with ${CORE_SEEDS} seeds`, () => {
  for (let seed = 700; seed < 700 + CORE_SEEDS; seed += 1) expect(() => runCore(seed), `seed ${seed}`).not.toThrow();
});

it("says the same of a seed each time", async () => {
  expect(await new WorkflowsRun(7).run()).toEqual(await new WorkflowsRun(7).run());
});

it("has mutations that fit the sources", () => {
  for (const edit of WORKFLOW_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = readFileSync(new URL(`../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
