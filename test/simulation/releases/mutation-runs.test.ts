/** The comparison can fail: among the programs that it usually draws, it finds known regressions of 0.8.0 against 0.7.0. */
import { expect, test } from "vitest";
import { loadBuild } from "./builds.js";
import { SEEDS } from "./command.js";
import { compareSeed } from "./compare.js";
import { drawProgram, type Program } from "./programs/program.js";

const builds = { older: await loadBuild("e67a37e7"), newer: await loadBuild("cc7d8752") };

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

async function firstSeedWith({ measure, isExposed }: Regression): Promise<number | null> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    if (!isExposed(drawProgram(seed))) continue;
    const { findings } = await compareSeed(builds, seed);
    if (findings.some((finding) => finding.measure === measure && finding.outcome === "loss")) return seed;
  }
  return null;
}

test.each(REGRESSIONS)("the comparison finds that $what", { timeout: 900_000 }, async (regression) => {
  expect(await firstSeedWith(regression)).not.toBeNull();
});
