/** Explains a task that needs a site whose link does not take it. The usual advice, to start a worker, would mislead. */
import type { Board } from "../board.js";
import type { Demand } from "../crew.js";
import type { GuardedTaskFacts } from "../guarded-tasks.js";
import { type LinkRow, LINKS } from "./tables.js";

const NAMED_MAX = 3;

/** Returns undefined if the task needs no site, the queue has no links, or that site's link takes the type. */
export function explainMissingLink(board: Board, { type, needs }: Pick<Demand, "type" | "needs">): string | undefined {
  const { site } = needs;
  if (typeof site !== "string" || !board.hasLinks) return undefined;
  const row = board.get(LINKS, site) as LinkRow | undefined;
  if (row?.types.includes(type) === true) return undefined;
  const problem = `no link of ${site} takes ${type}`;
  const remedy = `check the path in needs, and that the site calls linkTasks with ${type} in down`;
  const sites = row === undefined && mayNameSites(board) ? `. Sites with a link: ${nameSites(board)}` : "";
  return `${problem}: ${remedy}${sites}`;
}

/**
 * A confined child must not learn of its neighbours. Reads and alarms have no lease, and their texts may reach such a
 * child. So only the answer to an unconfined creator names sites.
 */
function mayNameSites(board: Board): boolean {
  const { refuseTask }: GuardedTaskFacts = board.context.facts;
  return refuseTask === undefined && board.asker.lease !== "";
}

function nameSites(board: Board): string {
  const named: string[] = [];
  for (const [site] of board.entries(LINKS)) {
    if (named.length === NAMED_MAX) return `${named.join(", ")} and ${board.size(LINKS) - NAMED_MAX} more`;
    named.push(site);
  }
  return named.join(", ");
}
