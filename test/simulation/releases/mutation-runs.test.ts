/**
 * The comparison can fail: among the programs that it usually draws, it finds known regressions of 0.8.0 against 0.7.0,
 * those of 0.11.0 against 0.10.0, and bugs that are planted in this checkout.
 */
import { expect, test } from "vitest";
import { CURRENT, loadBuild } from "./builds.js";
import { SEEDS } from "./command.js";
import { type Builds, compareProgram, UNCAUGHT_ERRORS } from "./compare.js";
import { buildWith } from "./mutated-build.js";
import { RELEASE_MUTATIONS } from "./mutations.js";
import { drawPrograms, type Program } from "./programs/program.js";
import { GROUP, type SitesProgram } from "./programs/sites.js";

const upgradeTo8 = { older: await loadBuild("e67a37e7"), newer: await loadBuild("cc7d8752") };
const upgradeTo11 = { older: await loadBuild("b4eaf577"), newer: await loadBuild("86c32b17") };
const current = await loadBuild(CURRENT);

interface Regression {
  readonly what: string;
  readonly measure: string;
  /** Selects the programs whose loss would be this regression, and no other. */
  readonly isExposed: (program: Program) => boolean;
}

const REGRESSIONS_OF_0_8_0: readonly Regression[] = [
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

function hasOnly({ conditions }: SitesProgram, process: string, ...kinds: readonly string[]): boolean {
  return conditions.setbacks.every(
    (each) => kinds.includes(each.kind) && "process" in each && each.process === process,
  );
}

const REGRESSIONS_OF_0_11_0: readonly Regression[] = [
  {
    what: "a supervisor rejects calls for its worker process after a stall",
    measure: "rejected calls",
    isExposed: (program) =>
      program.kind === "sites" &&
      program.replacement === null &&
      hasOnly(program, "site", "pause") &&
      program.workers.some(({ hasProcess }) => hasProcess),
  },
  {
    what: "a replaced process with onOrphaned: pause still applies documents",
    measure: "documents in the replaced process",
    isExposed: (program) =>
      program.kind === "sites" && program.replacement !== null && program.siteOptions.onOrphaned === "pause",
  },
  {
    what: "a watcher reports the end of a living supervisor that has lost its parent",
    measure: "false ends",
    isExposed: (program) => program.kind === "sites" && hasOnly(program, "root", "crash", "disconnect", "pause"),
  },
  {
    what: "a supervisor below another in its thread throws when it relays a call that has waited",
    measure: UNCAUGHT_ERRORS,
    isExposed: (program) =>
      program.kind === "sites" && program.workers.some(({ path, hasProcess }) => hasProcess && path.startsWith(GROUP)),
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

test.each(REGRESSIONS_OF_0_8_0)("the comparison finds that $what", { timeout: 900_000 }, async (regression) => {
  expect(await firstSeedWith(upgradeTo8, regression, SEEDS)).not.toBeNull();
});

test.each(REGRESSIONS_OF_0_11_0)("the comparison finds that $what", { timeout: 900_000 }, async (regression) => {
  expect(await firstSeedWith(upgradeTo11, regression, SEEDS)).not.toBeNull();
});

test.each(RELEASE_MUTATIONS)("the comparison notices $name", { timeout: 300_000 }, async (mutation) => {
  const builds = { older: current, newer: await buildWith(mutation) };
  const isExposed = ({ kind }: Program): boolean => kind === mutation.kind;
  expect(await firstSeedWith(builds, { measure: mutation.measure, isExposed }, mutation.withinSeeds)).not.toBeNull();
});
