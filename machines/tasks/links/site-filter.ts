/** Lets a bulk call select the tasks that need exactly one site. */
import { type Needs, SITE_ONLY } from "../fitting.js";
import type { TaskFilter } from "../requests.js";

interface SiteFilter extends TaskFilter {
  /** Takes the place of `capability`. */
  readonly site?: string;
}

/**
 * A root of 0.8.0 ignores `site`, and may take over during a bulk call. So the filter also names a capability that no
 * task needs, which makes that root match nothing instead of everything.
 */
export function siteFilter(site: string): SiteFilter {
  return { state: null, capability: SITE_ONLY, site };
}

/** Applies the part of a filter that concerns a task's needs. */
export function matchesNeeds(needs: Needs, { capability, site }: SiteFilter): boolean {
  if (site !== undefined) return needs["site"] === site;
  return capability === undefined || Object.hasOwn(needs, capability);
}
