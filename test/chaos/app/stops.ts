/** Tells which stops of a run were orderly: the replica got SIGTERM, and no other fault could hinder its handover. */
import { overlaps, type Span } from "./calm.js";
import type { Execution, History, Process } from "./history.js";

const DEPLOYS = new Set(["restartOne", "rollingDeploy", "upgradeBesideTransaction", "rolledBackCanary"]);
const FREEZES = new Set(["freezeRoot", "freezeStandby", "crashDatabaseWhileFrozen", "blockEventLoop"]);
/** How the signals of a task and of a step show a stop. */
const STOP_REASON = /^NodeEndedError|its orchestrator stops$/;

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
  const { stoppingMs, goneMs } = process;
  if (stoppingMs >= goneMs || wasStarvedDuringStop(history, process)) return false;
  return hasOnlyOrderlyStops(history, [stoppingMs, goneMs]);
}

/** Whether the handover ran out of time while a replica's event loop stalled. A timeout without a stall is a bug. */
function wasStarvedDuringStop(history: History, { id, stoppingMs, goneMs }: Process): boolean {
  const logs = history.of("logged").filter(({ atMs }) => atMs >= stoppingMs && atMs <= goneMs);
  const hasStall = logs.some(({ event }) => event === "node.stalled");
  const ownLogs = logs.filter(({ process }) => process === id);
  return hasStall && ownLogs.some(({ event, code }) => event === "user.failed" && code === "WAIT_TIMED_OUT");
}

/** Whether an orderly stop aborted the execution before a timeout, a cancellation or the loss of its lease did. */
export function isCutByStop(history: History, { start, abort }: Execution): boolean {
  if (abort === undefined || !STOP_REASON.test(abort.reason)) return false;
  return history.processes.some((each) => each.id === start.process && hasStoppedInOrder(history, each));
}
