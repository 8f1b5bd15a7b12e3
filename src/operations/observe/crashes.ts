/** Reads what a crash has left of a node's machine or of a live actor. The process that answers may be faulty. */
import { REPORT_LENGTH_MAX } from "../../statechart/crash/crash-report.js";
import { areCrashedRuns, type CrashedRun, crashingStepOf, parseReport } from "../../statechart/crash/evidence.js";
import type { DetailQuestion, MachineDetail } from "../../machine-nodes/views/operations.js";
import { param } from "./params.js";
import { type Payload, payload } from "./payloads.js";
import type { Source } from "./source.js";

/** A report never changes, so it is kept for as long as the memo allows. */
const REPORT_KEPT_MS = 10_000;
/** `hide` replaces a value of one character by ten. */
const SHOWN_REPORT_LENGTH_MAX = 3 * REPORT_LENGTH_MAX;

export const FRESH_WITH_CRASH: DetailQuestion = { boot: "", after: 0, withCrash: true };

/**
 * Asks a reading for the last crash. That is no default: the reading then also answers for a machine that is down, which a probe
 * would take for healthy, and the host of a paused actor computes its failed step again.
 */
export const WITH_CRASH = { withCrash: param.optional(param.flag, false) };

/** Oldest first. Empty if they are garbled. */
export function crashedRunsOf({ crashes }: MachineDetail): readonly CrashedRun[] {
  return areCrashedRuns(crashes) ? crashes : [];
}

/** When the machine crashed last; minus infinity if no crash is known. */
export function crashedAtMsOf(detail: MachineDetail): number {
  const run = crashedRunsOf(detail).at(-1);
  return run === undefined ? -Infinity : crashingStepOf(run).atMs;
}

export function reportPayloadOf({ report }: { readonly report?: unknown }): Payload | null {
  return payload(parseReport(report), "", SHOWN_REPORT_LENGTH_MAX);
}

/**
 * Adds the report of the detail's last crash. A page asks for its reading again and again, so a report is fetched only for
 * a crash that is new. If the machine crashes again in between, the later answer counts as a whole. The reading has
 * begun at `startMs`, and goes without a report that would make it late.
 */
export async function withReport<Detail extends MachineDetail>(
  { endpoint, within, memo }: Source,
  startMs: number,
  detail: Detail,
  ask: (question: DetailQuestion, within: Source["within"]) => Promise<Detail | null>,
): Promise<Detail> {
  const crash = crashIdOf(detail);
  if (crash === "" || detail.hasReport !== true) return detail;
  const leftMs = startMs + within.timeoutMs - endpoint.clock.now();
  const timeoutMs = Math.max(1, Math.floor(leftMs / 2));
  const load = (): Promise<Detail | null> =>
    ask({ ...FRESH_WITH_CRASH, withReport: true }, { ...within, timeoutMs }).catch(() => null);
  const isSame = (later: Detail | null): boolean => later !== null && crashIdOf(later) === crash;
  const later = await memo.get(["crash report", crash], load, (each) => (isSame(each) ? REPORT_KEPT_MS : 0));
  if (later?.report === undefined) return detail;
  return isSame(later) ? { ...detail, report: later.report } : later;
}

function crashIdOf(detail: MachineDetail): string {
  const run = crashedRunsOf(detail).at(-1);
  return run === undefined ? "" : `${run.boot} ${crashingStepOf(run).number}`;
}
