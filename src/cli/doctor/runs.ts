/** Finds workflow runs that cannot continue until an operator acts. */
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { Peer, StateManager } from "../../workflows/state/state-manager.js";
import { formatCount, formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

const RUNS_MAX = 10_000;
const NAMED_MAX = 5;
/** A live orchestrator takes a free run within seconds. */
const OVERDUE_MS = 60_000;
const EXECUTOR = "executor:";

/** `where` names the state: the store or PostgreSQL. */
export async function checkRuns(state: Pick<StateManager, "list" | "peers">, where: string): Promise<Finding> {
  const runs = await state.list({ status: ["pending", "running", "cancelling"], limit: RUNS_MAX });
  const [peers, nowMs] = [await state.peers(), Date.now()];
  const stuck = runs.flatMap((run) => {
    const why = whyStuck(run, peers, nowMs);
    return why === null ? [] : [`${run.id} (${why})`];
  });
  const open = `${runs.length === RUNS_MAX ? "the newest " : ""}${formatCounted(runs.length, "open run")}`;
  const found = `${where}: ${formatCount(stuck.length)} of ${open} ${runs.length === 1 ? "is" : "are"} stuck; ${formatCounted(peers.length, "orchestrator")}`;
  const cure = `start an orchestrator that can run them, or cancel them: ${stuck.slice(-NAMED_MAX).join("; ")}`;
  return judged("runs", found, [stuck.length > 0, "warn", cure]);
}

/** Returns null for a run that makes progress, or that waits for a signal, a timer or a child. */
export function whyStuck(run: RunSummary, peers: readonly Peer[], nowMs: number): string | null {
  const executors = run.waitsFor.filter((wait) => wait.startsWith(EXECUTOR)).map((wait) => wait.slice(EXECUTOR.length));
  const missing = executors.find((type) => !peers.some(({ types }) => types.includes(type)));
  if (missing !== undefined) return `it waits for the executor ${missing}`;
  if (peers.some(({ id }) => id === run.owner)) return null;
  const dueMs = run.owner === null ? run.dueMs : 0;
  if (dueMs === null || dueMs > nowMs) return null;
  if (peers.length === 0) return "no orchestrator is running";
  if (nowMs - Math.max(dueMs, run.updatedMs) <= OVERDUE_MS) return null;
  return run.owner === null
    ? "no orchestrator has taken it for over a minute"
    : `its orchestrator ${run.owner} is gone`;
}
