/** Runs the scenario of a seed. */
import { absentRoot } from "./absent-root.js";
import { bursts } from "./bursts.js";
import { lateAnswer } from "./late-answer.js";
import { restoredLog } from "./restored-log.js";
import { returningHolder } from "./returning-holder.js";
import { shortLivedRoots } from "./short-lived-roots.js";
import { slowCommits } from "./slow-commits.js";
import { stoppingRoot } from "./stopping-root.js";
import { unusualLimits } from "./unusual-limits.js";

export const SCENARIOS = [
  shortLivedRoots,
  unusualLimits,
  shortLivedRoots,
  bursts,
  absentRoot,
  lateAnswer,
  stoppingRoot,
  returningHolder,
  restoredLog,
  slowCommits,
] as const;

export interface ScenarioResult {
  readonly broken: string | null;
  readonly steps: number;
}

export async function runScenario(seed: number, index: number): Promise<ScenarioResult> {
  const scenario = SCENARIOS[index % SCENARIOS.length] ?? shortLivedRoots;
  try {
    const { broken, clock } = await scenario(seed);
    return { broken: broken === null ? null : `${scenario.name}: ${broken}`, steps: clock.steps };
  } catch (error) {
    return { broken: `${scenario.name}: ${String(error)}`, steps: 1 };
  }
}
