/** Lets a bulk call select the tasks that need exactly one site. */
import type { Needs } from "../limits/fitting.js";
import type { TaskFilter } from "../requests.js";

export function siteFilter(site: string): TaskFilter {
  return { state: null, site };
}

/** Applies the part of a filter that concerns a task's needs. */
export function matchesNeeds(needs: Needs, { capability, site }: TaskFilter): boolean {
  if (site !== undefined && needs["site"] !== site) return false;
  return capability === undefined || Object.hasOwn(needs, capability);
}
