/** A few seeds of the comparison with the previous release. `many-seeds.test.ts` runs more before a release. */
import { expect, test } from "vitest";
import { PREVIOUS } from "../../compat/releases.js";
import { sample } from "../../support/sample.js";
import { CURRENT, loadBuild } from "./builds.js";
import { compareSeed, hasLoss } from "./compare.js";
import { describe } from "./report.js";

const builds = { older: await loadBuild(PREVIOUS), newer: await loadBuild(CURRENT) };

/** Together they have one small program of each kind. */
const SEEDS = [12, 13, 14, 15];

test.each(SEEDS)("the programs of seed %i do no worse than on the previous release", async (seed) => {
  for (const comparison of await compareSeed(builds, seed)) {
    expect(hasLoss(comparison), describe({ older: PREVIOUS, newer: CURRENT }, comparison)).toBe(false);
    expect(Object.values(comparison.newer).some(({ count }) => count > 0)).toBe(true);
  }
});

test.each(sample(SEEDS.toReversed(), 1))(
  "the programs of seed %i have equal results when a build is compared with itself",
  async (seed) => {
    const comparisons = await compareSeed({ older: builds.newer, newer: builds.newer }, seed);
    expect(comparisons).toHaveLength(seed % 2 === 0 ? 4 : 3);
    for (const { older, newer, findings } of comparisons) {
      expect(newer).toEqual(older);
      expect(findings).toEqual([]);
    }
  },
);
