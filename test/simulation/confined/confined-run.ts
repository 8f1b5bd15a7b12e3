/** One seed with a faulty child: some episodes of misbehaviour in one tree, and then two copies of a confining node in another. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { SeedReport } from "../seed-worker.js";
import { sendUndecodableValues } from "./bad-values.js";
import { MEETINGS, playCopies } from "./copies.js";
import { fillQuotas, loopTightly } from "./excesses.js";
import { meetCopyOfParent, reportNewerParent } from "./false-parents.js";
import { createOutside, type Loot, pictureOutside } from "./outside.js";
import { drawPlan, drawSkewMs } from "./plan.js";
import { Stage } from "./stage.js";
import { Tree } from "./tree.js";
import { callEverybody, sendEveryRequest, useOthersLeases } from "./trespasses.js";
import { withdrawGrant } from "./withdrawal.js";

const EPISODES = {
  sendEveryRequest,
  callEverybody,
  useOthersLeases,
  sendUndecodableValues,
  fillQuotas,
  loopTightly,
  meetCopyOfParent,
  reportNewerParent,
  withdrawGrant,
} satisfies Record<string, (tree: Tree, loot: Loot) => Promise<unknown>>;

export type Episode = keyof typeof EPISODES;

export interface ConfinedOptions {
  /** Plays only these, and no copies. @default drawn from the seed */
  readonly episodes?: readonly Episode[];
  /** False leaves the option `confine` out, to show that the judge can fail. @default true */
  readonly isConfining?: boolean;
}

export interface ConfinedReport extends SeedReport {
  readonly journal: readonly string[];
}

const EPISODES_PER_SEED = 3;

export async function simulateConfined(seed: number, options: ConfinedOptions = {}): Promise<ConfinedReport> {
  const stages = [await play(seed, (stage) => playFaultyChild(stage, options))];
  if (options.episodes === undefined && stages[0]?.history.isBroken === false)
    stages.push(await play(seed, (stage) => playCopies(stage, stage.dice.pick(MEETINGS))));
  const sum = (count: (stage: Stage) => number): number => stages.reduce((total, stage) => total + count(stage), 0);
  return {
    seed,
    broken: stages.flatMap(({ history }) => history.broken),
    journal: stages.flatMap(({ history }) => history.journal),
    recoveryMs: Math.max(...stages.map(({ history }) => history.longestWaitMs)),
    steps: sum(({ clock }) => clock.steps),
    nodes: sum(({ processes }) => processes.length),
    calls: sum(({ judged }) => judged),
    handovers: 0,
  };
}

async function play(seed: number, script: (stage: Stage) => Promise<void>): Promise<Stage> {
  const stage = new Stage(seed);
  const uncaught = (error: unknown): void => stage.history.breaks("no-uncaught", String(error));
  process.on("warning", uncaught);
  process.on("unhandledRejection", uncaught);
  await script(stage).catch(uncaught);
  await nextTurn();
  process.off("warning", uncaught);
  process.off("unhandledRejection", uncaught);
  return stage;
}

async function playFaultyChild(stage: Stage, { episodes, isConfining = true }: ConfinedOptions): Promise<void> {
  const { dice, history } = stage;
  const plan = drawPlan(dice);
  history.note(JSON.stringify(plan));
  const tree = new Tree(stage, plan, isConfining);
  await tree.settle();
  await tree.expectChildServed();
  const loot = await stage.expect("siblings-served", "the set-up", createOutside(tree));
  const picture = (): Promise<readonly string[]> => stage.expect("siblings-served", "a picture", pictureOutside(tree));
  const before = await picture();
  for (const episode of episodes ?? drawEpisodes(stage)) {
    history.note(`episode ${episode}`);
    if (dice.chance(0.2)) tree.faulty.host.jumpClock(drawSkewMs(dice));
    await EPISODES[episode](tree, loot);
    tree.checkAncestors();
    await tree.expectSiblingsServed();
    if (tree.withdrawal === null) await tree.expectChildServed();
  }
  const after = await picture();
  const changes = [
    ...before.filter((line) => !after.includes(line)),
    ...after.filter((line) => !before.includes(line)),
  ];
  if (changes.length > 0) history.breaks("outside-unchanged", changes.join(" and "));
  tree.checkAncestors();
}

/** A withdrawal comes last, because nothing is left to do after it. */
function drawEpisodes({ dice }: Stage): readonly Episode[] {
  const drawn = dice.shuffled(Object.keys(EPISODES) as Episode[]).slice(0, EPISODES_PER_SEED);
  const episodes = dice.chance(0.5) ? [...new Set(["sendEveryRequest", ...drawn] as const)] : drawn;
  return episodes.toSorted((a, b) => Number(a === "withdrawGrant") - Number(b === "withdrawGrant"));
}
