/** Pools under all faults, in virtual time. `npm run simulate -- --pools --seeds 1000` runs more. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { applyEdit } from "../../simulation/mutations/mutation.js";
import { POOL_MUTATIONS } from "./mutations.js";
import { PoolRun } from "./pool-run.js";

it("keeps every promise with 30 seeds", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { broken, calls } = await new PoolRun(seed).run();
    expect(broken, `npm run simulate -- --pools --seed ${seed}`).toEqual([]);
    expect(calls).toBeGreaterThan(20);
  }
});

it("says the same of a seed each time", async () => {
  expect(await new PoolRun(7).run()).toEqual(await new PoolRun(7).run());
});

it("mutations fit the sources as they are", async () => {
  for (const edit of POOL_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = await readFile(new URL(`../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
