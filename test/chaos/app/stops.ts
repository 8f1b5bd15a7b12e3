/** Tells which stops of a run were orderly: the replica got SIGTERM, and no other fault could hinder its handover. */
import { overlaps, type Span } from "./calm.js";
import type { Execution, History, Process } from "./history.js";
import type { RecordOf } from "./records.js";

const DEPLOYS = new Set([
  "restartOne",
  "rollingDeploy",
  "upgradeBesideTransaction",
  "rolledBackCanary",
  "successorsFirst",
  "predecessorsFirst",
]);
const FREEZES = new Set(["freezeRoot", "freezeStandby", "crashDatabaseWhileFrozen", "blockEventLoop"]);
/** How the signals of a task and of a step show a stop. */
const STOP_REASON = /^NodeEndedError|its orchestrator stops$/;
/** How a replica logs the failure of a stop hook that hands its work over. */
const HANDOVER_FAILURE = /^the hook (actors|services|workflows) failed/;

/** Whether only orderly stops touch the span. If several replicas stop at once, the root may be gone before a handover. */
export function hasOnlyOrderlyStops(history: History, [fromMs, toMs]: Span): boolean {
  const { plan, processes } = history;
  const span: Span = [fromMs - 2 * plan.failoverMs, toMs];
  const isHarmless = (what: string): boolean => DEPLOYS.has(what) || (what === "stopAll" && plan.roles.length === 1);
  const hasKill = processes.some(({ stoppingMs, goneMs }) => stoppingMs > goneMs && overlaps(span, [goneMs, goneMs]));
  return !hasFault(history, span, (what) => !isHarmless(what)) && !hasKill;
}

/** Whether a replica may have stood still in the span, and so lost its lease although it later stopped in order. */
export function hasFreeze(history: History, span: Span): boolean {
  return hasFault(history, span, (what) => FREEZES.has(what));
}

function hasFault(history: History, span: Span, matches: (what: string) => boolean): boolean {
  const ends = history.of("recovered");
  return history
    .of("fault")
    .some(({ what, atMs }, place) => matches(what) && overlaps(span, [atMs, ends[place]?.atMs ?? Infinity]));
}

export function hasStoppedInOrder(history: History, process: Process): boolean {
  return crashesExcusedBy(history, process) === 0;
}

/** How many crashes of one task the end of the process explains: none after an orderly stop, and one after a starved one. */
export function crashesExcusedBy(history: History, process: Process): number {
  const { stoppingMs, goneMs } = process;
  if (stoppingMs >= goneMs || !hasOnlyOrderlyStops(history, [stoppingMs, goneMs])) return Infinity;
  return wasStarvedDuringStop(history, process) ? 1 : 0;
}

/** Whether the handover ran out of time after this replica or the root had stalled. A timeout without a stall is a bug. */
function wasStarvedDuringStop(history: History, { id, stoppingMs, goneMs }: Process): boolean {
  const logs = history.of("logged").filter(({ atMs }) => atMs >= stoppingMs && atMs <= goneMs);
  const timeout = logs.findLast((log) => log.process === id && isHandoverTimeout(log));
  if (timeout === undefined) return false;
  const stalls = logs.filter(({ event, atMs }) => event === "node.stalled" && atMs <= timeout.atMs);
  return stalls.some(({ process, atMs }) => process === id || process === rootAt(history, atMs));
}

function isHandoverTimeout({ event, code, message }: RecordOf<"logged">): boolean {
  return event === "user.failed" && code === "WAIT_TIMED_OUT" && HANDOVER_FAILURE.test(message);
}

function rootAt(history: History, whenMs: number): string | undefined {
  return history.of("logged").findLast(({ event, atMs }) => event === "app.leading" && atMs <= whenMs)?.process;
}

/** Whether an orderly stop aborted the execution before a timeout, a cancellation or the loss of its lease did. */
export function isCutByStop(history: History, execution: Execution): boolean {
  return crashesExcusedIn(history, execution) === 0;
}

/** How many crashes the end of the execution explains. There is no limit unless a stop aborted it. */
export function crashesExcusedIn(history: History, { start, abort }: Execution): number {
  const process = history.processes.find(({ id }) => id === start.process);
  if (process === undefined || abort === undefined || !STOP_REASON.test(abort.reason)) return Infinity;
  return crashesExcusedBy(history, process);
}
