/** Each seed plays one scenario. */
import type { Scenario } from "../stage.js";
import { GOING_BACK } from "./going-back.js";
import { CRASHES, STOPS } from "./interruptions.js";
import { LARGE_VALUES } from "./large-values.js";
import { DELETED_BACKLOG, OVERLOAD } from "./overload.js";
import { RANDOM_FAULTS } from "./random-faults.js";
import { READ_ONLY } from "./read-only.js";
import { ROLLBACK } from "./rollback.js";
import { TWO_TREES } from "./two-trees.js";

/** A scenario that is listed twice is played twice as often. */
const FOCUSED: readonly Scenario[] = [
  TWO_TREES,
  OVERLOAD,
  GOING_BACK,
  LARGE_VALUES,
  ROLLBACK,
  STOPS,
  CRASHES,
  READ_ONLY,
  OVERLOAD,
  GOING_BACK,
  OVERLOAD,
  GOING_BACK,
  DELETED_BACKLOG,
];

/** Odd seeds have random faults, and even seeds take the other scenarios in turn. */
export function scenarioOf(seed: number): Scenario {
  return seed % 2 === 1 ? RANDOM_FAULTS : (FOCUSED[(seed / 2) % FOCUSED.length] as Scenario);
}
