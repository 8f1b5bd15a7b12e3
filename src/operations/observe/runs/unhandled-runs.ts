/** The failed workflow runs that need an operator. The overview counts them, and links to their list. */
import type { RunSummary } from "../../../../machines/workflows/records.js";
import type { RunQuery } from "../../../workflows/state/state-manager.js";
import { param } from "../params.js";
import type { Source } from "../source.js";

/** Narrows a list of dead tasks or failed runs to those that the overview counts. */
export const SHOW = { show: param.optional(param.oneOf(["unhandled"] as const)) };

/** Failed runs cannot be dismissed, and PostgreSQL keeps them for ever. They count for as long as dead tasks are kept by default. */
const FAILED_RUN_MS = 7 * 86_400_000;
const FAILED_RUNS_MAX = 1_000;
/** How long a list is kept for each run that was read for it. */
export const RUN_KEPT_MS = 3;

export interface UnhandledRuns {
  readonly items: readonly RunSummary[];
  readonly isPartial: boolean;
}

/** The overview's count and its list share one answer. */
export function keptUnhandledRuns(source: Source): Promise<UnhandledRuns> {
  return source.memo.get(
    ["unhandled runs"],
    () => unhandledRuns(source),
    ({ items }) => RUN_KEPT_MS * items.length,
  );
}

export async function unhandledRuns({ runs, endpoint }: Source): Promise<UnhandledRuns> {
  return await findUnhandledRuns(await runs(), endpoint.clock.wallNow());
}

/**
 * A run is settled if it was undone, or if its actor no longer waits for it. A failed undo has an entry of its own, and a
 * child is its parent's concern. With `isPartial`, there may be more.
 */
export async function findUnhandledRuns(
  flows: { list(query: RunQuery): Promise<readonly RunSummary[]> },
  nowMs: number,
): Promise<UnhandledRuns> {
  const latest = await flows.list({ status: "failed", parent: null, orderBy: "endedMs", limit: FAILED_RUNS_MAX });
  const recent = latest.filter(({ endedMs }) => (endedMs ?? Infinity) >= nowMs - FAILED_RUN_MS);
  const items = recent.filter(({ undo, isAwaited }) => undo === undefined && isAwaited !== false);
  return { items, isPartial: recent.length === FAILED_RUNS_MAX };
}
