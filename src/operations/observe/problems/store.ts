/** Finds a store that is nearly full. */
import { describeUsage, highUsageOf, rejectsNewRuns, remedyForUsage } from "../../../../machines/store/usage.js";
import { stores } from "../../../coordination/store/store.js";
import { AGREEMENT_READINGS } from "../agreement.js";
import type { Source } from "../source.js";
import type { Problem, Report } from "./problem.js";

export async function checkStore(source: Source): Promise<readonly Report[]> {
  // The check of writes reports a root that cannot answer.
  const host = await AGREEMENT_READINGS.host.read(source, {}).catch(() => null);
  if (host?.isSure !== true) return [];
  const health = await stores(source.endpoint).health(source.within);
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
