/** One seed in ten has actors that invoke tasks and workflows. The others play the scenarios. */
import { ActorsRun } from "./actors-run.js";
import { HandoffsRun } from "./handoffs/handoffs-run.js";

export function runOf(seed: number): ActorsRun | HandoffsRun {
  return seed % 10 === 5 ? new HandoffsRun(seed) : new ActorsRun(seed);
}
