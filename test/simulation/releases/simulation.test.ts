/** A few seeds of the comparison with the previous release. `many-seeds.test.ts` runs more before a release. */
import { expect, test } from "vitest";
import { PREVIOUS } from "../../compat/releases.js";
import { CURRENT, loadBuild } from "./builds.js";
import { compareSeed, hasLoss } from "./compare.js";
import { describe } from "./report.js";

const builds = { older: await loadBuild(PREVIOUS), newer: await loadBuild(CURRENT) };

/** One small program of each kind. */
const SEEDS = [12, 13, 14, 15];

test.each(SEEDS)("the program of seed %i does no worse than on the previous release", async (seed) => {
  const comparison = await compareSeed(builds, seed);
  expect(hasLoss(comparison), describe(builds, comparison)).toBe(false);
  expect(Object.values(comparison.newer).some(({ count }) => count > 0)).toBe(true);
});

test.each(SEEDS)("the program of seed %i has equal results when a build is compared with itself", async (seed) => {
  const { older, newer, findings } = await compareSeed({ older: builds.newer, newer: builds.newer }, seed);
  expect(newer).toEqual(older);
  expect(findings).toEqual([]);
});
