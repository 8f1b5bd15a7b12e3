/** Candidates under all faults in virtual time. More seeds, and all known bugs: `npm run simulate -- --agreement --seeds 1000 --mutations`. */
import { expect, it } from "vitest";
import { extentOf } from "../../coordination/simulation/extent.js";
import { sample, sized } from "../../support/sample.js";
import { FailoverRun } from "./failover-run.js";
import { LogRun } from "./log-run.js";

const SEEDS = sized({ sample: 15, whole: 60 });

it(`keeps its promises with ${SEEDS} seeds`, async () => {
  const sums = { decisions: 0, terms: 0, snapshots: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { broken, decisions, terms, snapshots } = await new LogRun(seed).run();
    expect(broken, `seed ${seed} broke: npx tsx test/log/simulation/main.ts --from ${seed} --count 1`).toBeNull();
    sums.decisions += decisions;
    sums.terms += terms;
    sums.snapshots += snapshots;
  }
  console.log(JSON.stringify(sums));
  expect(sums.terms).toBeGreaterThan(SEEDS);
  expect(sums.snapshots).toBeGreaterThan(SEEDS);
});

it("accepts an old claim that counts after a loss of records, as long as its term is not used", async () => {
  expect((await new LogRun(7_340_298).run(extentOf(7_340_298).logFaultsMs)).broken).toBeNull();
});

it.each(sample([1, 2, 3, 4], 1))(
  "keeps one sure root and one lock holder under false evidence, with seed %i",
  async (seed) => {
    expect(await new FailoverRun(seed).run()).toBeNull();
  },
);

it("says the same of a seed each time", async () => {
  expect(await new LogRun(7).run()).toEqual(await new LogRun(7).run());
});
