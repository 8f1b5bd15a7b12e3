/** The comparison can fail: among the programs that it usually draws, it finds bugs that are planted in this checkout. */
import { expect, test } from "vitest";
import { CURRENT, loadBuild } from "./builds.js";
import { type Builds, compareProgram } from "./compare.js";
import { buildWith } from "./mutated-build.js";
import { RELEASE_MUTATIONS, type ReleaseMutation } from "./mutations.js";
import { drawPrograms } from "./programs/program.js";

const current = await loadBuild(CURRENT);

/** Returns the first seed whose program of the mutation's kind shows a loss of its measure. */
async function firstSeedWith(builds: Builds, { kind, measure, withinSeeds }: ReleaseMutation): Promise<number | null> {
  for (let seed = 1; seed <= withinSeeds; seed++) {
    const program = drawPrograms(seed).find((each) => each.kind === kind);
    if (program === undefined) continue;
    const { findings } = await compareProgram(builds, seed, program);
    if (findings.some((finding) => finding.measure === measure && finding.outcome === "loss")) return seed;
  }
  return null;
}

test.each(RELEASE_MUTATIONS)("the comparison notices $name", { timeout: 300_000 }, async (mutation) => {
  const builds = { older: current, newer: await buildWith(mutation) };
  expect(await firstSeedWith(builds, mutation)).not.toBeNull();
});
