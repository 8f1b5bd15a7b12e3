/** One seed: runs its program with a deploy, and for as long without. Neither run may see any harm. */
import { type Build, CURRENT, type Library, loadBuild } from "../releases/builds.js";
import type { BrokenRule, SeedReport } from "../seed-worker.js";
import type { Books, Harm } from "./books.js";
import { Processes } from "./processes.js";
import { type Program, programOf } from "./program.js";

export interface DeployReport extends SeedReport {
  readonly harms: readonly Harm[];
  readonly journal: readonly string[];
}

const START_MS = 30_000;
const CALM_MS = 4_000;
/** Longer than any request or event waits. */
const SETTLING_MS = 35_000;

let chosen: Promise<Build> | undefined;

/** Runs a seed on the release that the variable `RELEASE` names, or else on this checkout's build. */
export async function simulateChosenBuild(seed: number): Promise<DeployReport> {
  chosen ??= loadBuild(process.env["RELEASE"] ?? CURRENT);
  return await simulateDeploy((await chosen).api, seed);
}

/** `recoveryMs` is the longest wait of a call, an ask or a stream. */
export async function simulateDeploy(
  api: Library,
  seed: number,
  program = programOf(seed, { hasStreams: "streamCall" in api }),
): Promise<DeployReport> {
  const deployed = await run(api, program, seed, async (processes) => {
    for (const replacement of program.deploy) await processes.replace(replacement);
  });
  const calm = await run(api, program, seed, ({ world }) => world.run(deployed.forMs));
  const { harms, journal, requests, longestWaitMs } = deployed.books;
  const broken = [...firstOfEachRule(calm.books, "without a deploy, "), ...firstOfEachRule(deployed.books, "")];
  const counts = { steps: deployed.steps + calm.steps, nodes: program.places.length, calls: requests };
  const plan = [...program.places, ...program.flows].map((part) => JSON.stringify(part));
  const times = { handovers: program.deploy.length, recoveryMs: longestWaitMs };
  return { seed, broken, harms, journal: [...plan, ...journal], ...counts, ...times };
}

async function run(
  api: Library,
  program: Program,
  seed: number,
  meanwhile: (processes: Processes) => Promise<void>,
): Promise<{ readonly books: Books; readonly forMs: number; readonly steps: number }> {
  const processes = new Processes(api, program, seed);
  const { world, books } = processes;
  if (!(await world.until(() => processes.areReady, { withinMs: START_MS })))
    books.harm("deploy-ends", "the tree has not started");
  await world.run(CALM_MS);
  books.isOpen = true;
  books.isWatchingLog = true;
  await world.run(CALM_MS);
  const beganAtMs = world.clock.now();
  await meanwhile(processes);
  const forMs = world.clock.now() - beganAtMs;
  await world.run(CALM_MS);
  books.isOpen = false;
  await world.run(SETTLING_MS);
  books.close();
  processes.streams.close();
  return { books, forMs, steps: world.clock.steps };
}

function firstOfEachRule({ harms }: Books, prefix: string): BrokenRule[] {
  return [...new Set(harms.map(({ rule }) => rule))].map((invariant) => {
    const [{ what, atMs }, ...others] = harms.filter(({ rule }) => rule === invariant) as [Harm, ...Harm[]];
    const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
    return { invariant, atMs, what: `${prefix}${invariant}: ${what}${more}` };
  });
}
