/** Checks the workflow runs in PostgreSQL, which needs no running replica. */
import { checkStoredRuns } from "../../operations/observe/problems/runs.js";
import type { StateManager } from "../../workflows/state/state-manager.js";
import { type Finding, findingsOf, foundIn } from "./finding.js";

export async function checkRuns(state: StateManager): Promise<readonly Finding[]> {
  return findingsOf(await checkStoredRuns(state, Date.now())).map((finding) => foundIn("PostgreSQL", finding));
}
