/** What a node tells of itself and of each child to whoever looks: all of it is known to it anyway. */
import { spokenDuration } from "../../../machines/state/spoken-duration.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { REASON_FINISHED, STATES } from "../../tree/protocol/messages.js";
import { encodeExtras, type SingletonRole, type ViewEntry } from "../../tree/protocol/view.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { Coordinator } from "../../tree/node/coordination/coordinator.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Reporter } from "../../tree/node/heartbeat/reporter.js";
import type { OwnedChildren } from "../../tree/node/owned-children/owned-children.js";
import { whyNoSession } from "../../tree/node/children/absence.js";

export interface EntriesPort {
  readonly core: NodeCore;
  readonly coordinator: Coordinator;
  readonly reporter: Reporter;
  readonly owned: OwnedChildren;
}

/** Finer steps would make a change of every beat that is a little late. */
const LAG_STEP_MS = 100;
const MINUTE_MS = 60_000;

const NOTHING_REPORTED = {
  reasons: 0,
  running: 0,
  queued: 0,
  progress: 0,
  localHealth: 0,
  nodes: 1,
  available: 0,
  children: 0,
};
const ABSENT = { ...NOTHING_REPORTED, state: STATES.indexOf("DISCONNECTED") };
const FAILED = { ...NOTHING_REPORTED, state: STATES.indexOf("FAILED") };

export function ownEntry({ core, coordinator, reporter }: EntriesPort): ViewEntry {
  const report = reporter.present;
  const { profile, children, state, reasons, running, queued, progress, localHealth, nodes, available } = report;
  const problem = coordinator.isAvailable ? "" : sendableText(coordinator.failure ?? "");
  const load = [running, queued, 0, progress, 0, localHealth] as const;
  const head = ["", "alive", core.outerEpoch, problem, profile, children, state, reasons, 0] as const;
  return [...head, ...load, nodes, available, ...encodeExtras(undefined, report)];
}

export function childEntry({ owned }: EntriesPort, link: ChildLink, nowMs: number): ViewEntry {
  const report = (link.isOpen && link.hasReported ? link.report : null) ?? (link.state === "failed" ? FAILED : ABSENT);
  // A start that fails before its first session is known to the supervisor alone.
  const starts = owned.has(link.id) ? (owned.supervision.machine.get(link.id)?.generation ?? 0) : 0;
  const role = owned.singletons?.roleOf(link.id);
  const finalState = finalStateOf(link);
  const entry = [
    link.id,
    link.state,
    link.epoch,
    link.isOpen || finalState !== "" ? "" : sendableText(absenceOf(link, role, nowMs)),
    link.report?.profile ?? 0,
    report.children,
    report.state,
    report.reasons,
    Math.max(link.restarts, starts - 1),
    report.running,
    report.queued,
    link.pending,
    link.localCore?.progress ?? report.progress,
    lagMsOf(link, nowMs),
    report.localHealth,
    report.nodes,
    report.available,
  ] as const;
  const tail = encodeExtras(role, finalState === "" ? report : { machineState: finalState });
  return tail.length === 0 ? entry : [...entry, ...tail];
}

/** Empty unless the child has left because its machine has finished. */
function finalStateOf({ state, report }: ChildLink): string {
  const hasFinished = state === "left" && report !== null && (report.reasons & REASON_FINISHED) !== 0;
  return hasFinished ? (report.machineState ?? "") : "";
}

function absenceOf(link: ChildLink, role: SingletonRole | undefined, nowMs: number): string {
  const { endedWhy, isAutonomous, lastHeardAtMs } = link;
  if (isAutonomous) return `missing, last heard ${roughDuration(nowMs - lastHeardAtMs)} ago: ${whyNoSession(link)}`;
  if (role === "standby") return "its replica stands by for this singleton";
  if (role === "withdrawn") return endedWhy || "it was stopped on this replica";
  return whyNoSession(link);
}

/** Counts whole minutes, because each change of an entry is sent to every viewer. */
function roughDuration(ms: number): string {
  return ms < MINUTE_MS ? "less than a minute" : spokenDuration(ms - (ms % MINUTE_MS));
}

function lagMsOf({ detector, isLocal }: ChildLink, nowMs: number): number {
  if (detector === null || isLocal) return 0;
  const overdueMs = nowMs - detector.lastHeardMs - detector.promisedMs;
  return overdueMs < LAG_STEP_MS ? 0 : Math.floor(overdueMs / LAG_STEP_MS) * LAG_STEP_MS;
}
