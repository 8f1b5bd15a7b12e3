/** What the runs of live actors and of rooms share. */
import { seededRandom } from "../../../../src/testing/world/prng.js";
import type { SeedReport } from "../../../simulation/seed-worker.js";
import type { Fleet, Stage } from "./fleet.js";

const PATIENCE_MS = 120_000;

export function isFullSize(seed: number): boolean {
  return seed <= 100 || seed % 25 === 0;
}

/** Runs must not overlap in a process, because a replica has no option for the randomness of all its parts. */
export async function playSeed(
  seed: number,
  stage: Stage,
  fleet: Fleet,
  play: () => Promise<void>,
): Promise<SeedReport> {
  const { random } = Math;
  Math.random = seededRandom(seed);
  try {
    await play();
  } finally {
    Math.random = random;
  }
  const { broken, calls, faults } = stage.history;
  const handovers = faults.filter(({ kind }) => kind === "kill" || kind === "stop").length;
  const counts = { steps: stage.world.clock.steps, nodes: fleet.all.length, calls: calls.length };
  return { seed, broken, handovers, recoveryMs: 0, ...counts };
}

export async function until({ world, history }: Stage, what: string, condition: () => boolean): Promise<void> {
  if (await world.until(condition, { withinMs: PATIENCE_MS })) return;
  history.breaks("outage", `it is never so that ${what}`);
}
