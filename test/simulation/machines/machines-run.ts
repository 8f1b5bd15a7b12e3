/** One seed of a tree of machines: it starts, plays a few episodes, and ends without troubles. */
import { nextTurn } from "../../../src/testing/world/unfaked-clock.js";
import type { SeedReport } from "../seed-worker.js";
import { judgeView, settle } from "./checks.js";
import { badChildren, churn, type Episode, shortTrouble, slowParent, storm, unknownTarget } from "./episodes.js";
import { MachineTree } from "./tree.js";
import { Workload } from "./workload.js";

export interface MachinesReport extends SeedReport {
  readonly journal: readonly string[];
}

const EPISODES: readonly Episode[] = [churn, churn, storm, storm, badChildren, slowParent, unknownTarget, shortTrouble];
const EPISODES_PER_SEED = 3;
const FIRST_CHANGES = 8;

export async function simulateMachines(seed: number): Promise<MachinesReport> {
  const tree = new MachineTree(seed);
  const { history, clock, runs, notes } = tree;
  const uncaught = (error: unknown): void => history.breaks("no-uncaught", String(error));
  process.on("warning", uncaught);
  process.on("unhandledRejection", uncaught);
  await play(tree).catch(uncaught);
  await nextTurn();
  process.off("warning", uncaught);
  process.off("unhandledRejection", uncaught);
  const { broken, journal, longestWaitMs: recoveryMs } = history;
  const calls = notes.all.filter(({ receiver }) => receiver !== null).length;
  return { seed, broken, journal, recoveryMs, steps: clock.steps, nodes: runs.count, calls, handovers: 0 };
}

async function play(tree: MachineTree): Promise<void> {
  const { dice, clock, history, runs } = tree;
  const workload = new Workload(tree);
  for (let i = 0; i < FIRST_CHANGES; i++) workload.changePlan();
  for (const service of dice.shuffled(tree.services)) {
    tree.boot(service);
    await clock.advance(dice.durationMs(500));
  }
  await settle(tree);
  for (const episode of dice.shuffled(EPISODES).slice(0, EPISODES_PER_SEED)) {
    if (history.isBroken) return;
    history.note(`EPISODE ${episode.name}`);
    workload.settled();
    await episode(tree, workload);
    await judgeView(tree);
  }
  history.note("all troubles end");
  for (const run of runs.running) tree.tell(run, { type: "trouble", reason: null });
  await clock.advance(1);
  await settle(tree);
}
