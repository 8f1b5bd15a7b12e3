/** Finds a store that is nearly full. */
import { describeUsage, highUsageOf, rejectsNewRuns, remedyForUsage } from "../../../../machines/store/usage.js";
import { stores } from "../../../coordination/store/store.js";
import type { Source } from "../source.js";
import type { Problem, Report } from "./problem.js";

export async function checkStore({ endpoint, within }: Source): Promise<readonly Report[]> {
  const health = await stores(endpoint).health(within);
  const usage = highUsageOf(health, health);
  if (usage === undefined) return [];
  const problem: Problem = {
    state: rejectsNewRuns(usage) ? "blocked" : "warning",
    text: `The store is ${describeUsage(usage)}`,
    remedy: remedyForUsage(usage),
    link: ["agreement"],
  };
  return [{ check: "store", problems: [problem] }];
}
