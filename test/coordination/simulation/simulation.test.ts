/** Services under all faults, in virtual time. `npm run simulate -- --agreement --seeds 1000` runs more, `--agreement --seed N` tells what happened. */
import { expect, it } from "vitest";
import { sized } from "../../support/sample.js";
import { runScenario, SCENARIOS } from "./scenarios/scenarios.js";
import { slowCommits } from "./scenarios/slow-commits.js";
import { ServicesRun } from "./services-run.js";

const SEEDS = sized({ sample: 2, whole: 6 });
const ROUNDS = sized({ sample: 1, whole: 3 });

it(`keeps every promise with ${SEEDS} seeds`, async () => {
  let operations = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = new ServicesRun(seed);
    const result = await run.run();
    const replay = `seed ${seed} broke: npm run simulate -- --agreement --seed ${seed}\n${run.journal.slice(-40).join("\n")}`;
    expect(result.broken, replay).toBeNull();
    operations += result.operations;
  }
  expect(operations).toBeGreaterThan(100 * SEEDS);
});

it.each(Array.from({ length: ROUNDS * SCENARIOS.length }, (_, place) => place + 1))(
  "keeps every promise in scenario %i",
  async (seed) => {
    expect((await runScenario(seed, seed)).broken).toBeNull();
  },
);

it.each([1295, 1495])("keeps a lease when slow commits make the standbys doubt the root, seed %i", async (seed) => {
  expect((await slowCommits(seed)).broken).toBeNull();
});

it("says the same of a seed each time", async () => {
  expect(await new ServicesRun(7).run()).toEqual(await new ServicesRun(7).run());
});
