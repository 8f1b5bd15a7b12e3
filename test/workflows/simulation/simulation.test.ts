/** Random DAGs under faults. `npm run simulate -- --workflows` runs more, `--workflows --seed N` tells what happened. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { runCore } from "./core-run.js";
import { FamilyRun } from "./family-run.js";
import { WORKFLOW_MUTATIONS } from "./mutations.js";
import { PaymentRun } from "./payment-run.js";
import { SchedulingRun } from "./scheduling-run.js";
import { WorkflowsRun } from "./workflows-run.js";

it.each([1, 2])("keeps every promise with seed %i", async (seed) => {
  expect((await new WorkflowsRun(seed).run()).broken).toBeNull();
});

it.each([10, 11, 12, 13, 14])("keeps the scheduling rules with seed %i", async (seed) => {
  await expect(new SchedulingRun(seed).run()).resolves.toBeUndefined();
});

it("undoes children before their parent through crashes, with 5 seeds", async () => {
  for (let seed = 1; seed <= 5; seed += 1)
    await expect(new FamilyRun(seed).run(), `seed ${seed}`).resolves.toBeUndefined();
});

it("keeps the customer's balance right through retries, undos and re-runs, with 20 seeds", async () => {
  for (let seed = 1; seed <= 20; seed += 1)
    await expect(new PaymentRun(seed).run(), `seed ${seed}`).resolves.toBeUndefined();
});

it("keeps the core's promises with 100 seeds", () => {
  for (let seed = 700; seed < 800; seed += 1) expect(() => runCore(seed), `seed ${seed}`).not.toThrow();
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
