/**
 * The comparison can fail: among the programs that it usually draws, it finds known regressions of 0.8.0 against 0.7.0,
 * and bugs that are planted in this checkout.
 */
import { expect, test } from "vitest";
import { CURRENT, loadBuild } from "./builds.js";
import { SEEDS } from "./command.js";
import { type Builds, compareProgram } from "./compare.js";
import { buildWith } from "./mutated-build.js";
import { RELEASE_MUTATIONS } from "./mutations.js";
import { drawPrograms, type Program } from "./programs/program.js";

const releases = { older: await loadBuild("e67a37e7"), newer: await loadBuild("cc7d8752") };
const current = await loadBuild(CURRENT);

interface Regression {
  readonly what: string;
  readonly measure: string;
  /** Selects the programs whose loss would be this regression, and no other. */
  readonly isExposed: (program: Program) => boolean;
}

const REGRESSIONS: readonly Regression[] = [
  {
    what: "a hot actor answers less when its line or its commits get slower",
    measure: "answers",
    isExposed: (program) =>
      program.kind === "actors" &&
      program.conditions.slowLink === null &&
      program.conditions.setbacks.some(({ kind }) => kind === "longer delay" || kind === "slower commits"),
  },
  {
    what: "checkpoints delete ended runs, although no more tasks complete",
    measure: "kept runs",
    isExposed: (program) => program.kind === "work" && program.storeBytesMax !== null && program.tasks.load.count > 0,
  },
  {
    what: "a stop overtakes calls on a slow link",
    measure: "completed handlers",
    isExposed: (program) => program.kind === "stops" && program.conditions.slowLink !== null,
  },
];

async function firstSeedWith(
  builds: Builds,
  { measure, isExposed }: Omit<Regression, "what">,
  seeds: number,
): Promise<number | null> {
  for (let seed = 1; seed <= seeds; seed++) {
    const program = drawPrograms(seed).find(isExposed);
    if (program === undefined) continue;
    const { findings } = await compareProgram(builds, seed, program);
    if (findings.some((finding) => finding.measure === measure && finding.outcome === "loss")) return seed;
  }
  return null;
}

test.each(REGRESSIONS)("the comparison finds that $what", { timeout: 900_000 }, async (regression) => {
  expect(await firstSeedWith(releases, regression, SEEDS)).not.toBeNull();
});

test.each(RELEASE_MUTATIONS)("the comparison notices $name", { timeout: 300_000 }, async (mutation) => {
  const builds = { older: current, newer: await buildWith(mutation) };
  const isExposed = ({ kind }: Program): boolean => kind === mutation.kind;
  expect(await firstSeedWith(builds, { measure: mutation.measure, isExposed }, mutation.withinSeeds)).not.toBeNull();
});
