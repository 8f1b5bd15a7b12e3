/** One seed of a parent and its children: a few rounds, with or without outages. The family must settle after each. */
import { nextTurn } from "../../../src/testing/world/unfaked-clock.js";
import type { SeedReport } from "../seed-worker.js";
import { DECLARED, Family, INDEPENDENT } from "./family.js";
import { Workload } from "./workload.js";

export interface ChildrenReport extends SeedReport {
  readonly journal: readonly string[];
}

const ROUNDS = 2;
const STEPS_PER_ROUND = 40;
/** Longer than a pause, and than a node takes to notice a silent peer. */
const STABLE_AFTER_OUTAGE_MS = 16_000;
const STABLE_MS = 2_000;

export async function simulateChildren(seed: number): Promise<ChildrenReport> {
  const family = new Family(seed);
  const { history, clock, runs } = family;
  const uncaught = (error: unknown): void => history.breaks("no-uncaught", String(error));
  process.on("warning", uncaught);
  process.on("unhandledRejection", uncaught);
  await play(family).catch(uncaught);
  await nextTurn();
  process.off("warning", uncaught);
  process.off("unhandledRejection", uncaught);
  const { broken, journal, longestWaitMs: recoveryMs } = history;
  const handovers = runs.all.filter(({ host }) => runs.claims.takenOver.has(host)).length;
  const calls = family.heardCount;
  return { seed, broken, journal, recoveryMs, steps: clock.steps, nodes: runs.all.length, calls, handovers };
}

async function play(family: Family): Promise<void> {
  const workload = new Workload(family);
  family.bootParent();
  for (const id of INDEPENDENT) family.boot(id);
  await settle(family);
  for (let round = 0; round < ROUNDS && !family.history.isBroken; round++) {
    if (family.dice.chance(0.5)) workload.beginOutages();
    await playRound(family, workload);
    if (family.isOutage) workload.endOutages();
    await settle(family);
    family.isOutage = false;
  }
}

async function playRound(family: Family, workload: Workload): Promise<void> {
  const { dice, clock, history } = family;
  for (let left = STEPS_PER_ROUND; left > 0 && !history.isBroken; left--) {
    workload.step();
    if (family.isOutage && dice.chance(0.15)) workload.injectOutage();
    await clock.advance(dice.durationMs(1_500));
  }
}

async function settle(family: Family): Promise<void> {
  const { history } = family;
  const unknown = (): Iterable<string> => family.parent?.news.differences() ?? ["the parent does not run"];
  await history.eventually("as-listed", () => missing(family));
  await history.eventually("reaches-entry", () => family.parent?.list.silentLosses() ?? []);
  const stableMs = family.isOutage ? STABLE_AFTER_OUTAGE_MS : STABLE_MS;
  await history.eventually("knows-children", () => [...missing(family), ...unknown()], stableMs);
}

function* missing({ runs, parent }: Family): Generator<string> {
  const { running } = runs;
  for (const id of [...DECLARED, ...INDEPENDENT]) if (!running.some((run) => run.id === id)) yield `${id} does not run`;
  yield* parent?.list.differences() ?? [];
}
