/** Answers a question that has `withCrash` from the kept evidence. Any other, such as a probe's, fails for a crashed machine. */
import { propertyOf } from "../../base/mishaps.js";
import type { OutgoingCall } from "../../tree/calls/call-entry.js";
import { decodeEvidence, keptEvidence, type KeptEvidence } from "../../statechart/crash/evidence-store.js";
import { type CrashedRun, crashingStepOf, type Evidence } from "../../statechart/crash/evidence.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { parentPath } from "../../tree/protocol/path.js";
import { decodeOrNull, encodePayload } from "../../tree/protocol/payloads/payload.js";
import { nodesAt } from "../../tree/transport/thread-nodes.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { fittingLast } from "../../inspection/operating/fitting.js";
import { isEvidenceOf } from "./crash-reports.js";
import { type Absence, type DetailQuestion, MACHINE_DETAIL, type MachineDetail } from "./operations.js";

/** Room for what surrounds the evidence in an answer. */
const ENVELOPE_BYTES = 256;

/** Adds the earlier crashes of the machine that runs under this name. */
export function withCrashes(
  core: NodeCore,
  name: string,
  detail: MachineDetail,
  question: DetailQuestion,
): MachineDetail {
  const isWanted = question.withCrash === true && question.boot !== detail.boot;
  const kept = isWanted ? keptEvidence(core.options.transport, name) : undefined;
  if (kept === undefined) return detail;
  const evidence = decodeEvidence(kept);
  if (!isEvidenceOf(evidence, detail.id, detail.revealsPayloads)) return detail;
  return withEvidence(core, detail, { ...evidence, report: kept.report }, question);
}

/** Keeps the earlier crash of the node's machine readable after the node has ended. */
export function keepCrashAfterFinish({ options, path }: NodeCore, machineId: string): void {
  const kept = keptEvidence(options.transport, path);
  if (kept !== undefined) kept.precedesFinish = isEvidenceOf(decodeEvidence(kept), machineId, options.revealPayloads);
}

/** Returns the answer to a call that cannot reach the descendant at `target`, or null if the call is to fail. */
export function answerForCrashed(
  core: NodeCore,
  { content }: OutgoingCall,
  target: string,
  absence: Absence,
): MachineDetail | null {
  const kept = content.name === MACHINE_DETAIL.command ? evidenceOfAbsent(core, `${core.path}.${target}`) : undefined;
  const question = kept && decodeOrNull(content.input);
  if (kept === undefined || propertyOf(question, "withCrash") !== true) return null;
  if (!kept.explainsAbsence && propertyOf(question, "isAfterFinish") !== true) return null;
  const detail = detailOfCrashed(core, kept, question as DetailQuestion, absence);
  return encodePayload(detail, "result").length <= core.maxBodyBytes() ? detail : null;
}

function evidenceOfAbsent(core: NodeCore, descendant: string): KeptEvidence | undefined {
  const kept = keptEvidence(core.options.transport, descendant);
  if (kept?.explainsAbsence !== true && kept?.precedesFinish !== true) return undefined;
  for (let path: string | null = descendant; path !== null && path !== core.path; path = parentPath(path)) {
    if (nodesAt(core, path).some(({ options }) => options.authorize !== null)) return undefined; // EVS4
  }
  return kept;
}

/** Describes a machine that is not there as it was at its crash. */
export function detailOfCrashed(
  core: NodeCore,
  kept: KeptEvidence,
  question: DetailQuestion,
  absence: Absence,
): MachineDetail {
  const evidence = decodeEvidence(kept);
  const { chart, revealsPayloads, runs } = evidence;
  const run = runs.at(-1) as CrashedRun;
  const isKnown = question.boot === run.boot;
  const roomBytes = core.maxBodyBytes() / 4;
  const steps = run.steps.filter(({ number }) => !isKnown || number > question.after);
  const detail = {
    id: chart.id,
    boot: run.boot,
    atMs: Math.floor(core.options.clock.wallNow()),
    chart: isKnown ? null : chart,
    revealsPayloads,
    current: crashingStepOf(fittingRun(run, roomBytes)),
    steps: fittingRun({ boot: run.boot, steps }, roomBytes).steps,
    timers: [],
    absence: { code: absence.code, message: sendableText(absence.message) },
  };
  return isKnown ? detail : withEvidence(core, detail, { ...evidence, report: kept.report }, question);
}

/** The runs and the report share what is left of the message. */
function withEvidence(
  core: NodeCore,
  detail: MachineDetail,
  { runs, report }: Evidence & Pick<KeptEvidence, "report">,
  question: DetailQuestion,
): MachineDetail {
  const roomBytes = core.maxBodyBytes() - encodePayload(detail, "result").length - ENVELOPE_BYTES;
  const hasReport = report !== null && Buffer.byteLength(report) <= roomBytes * 0.75;
  const runsBytes = roomBytes - (hasReport ? Buffer.byteLength(report) : 0);
  const wanted = question.boot === "" ? runs.slice(-1) : runs;
  const crashes = wanted.map((run) => fittingRun(run, runsBytes / wanted.length));
  if (encodePayload(crashes, "result").length > runsBytes) return detail;
  return { ...detail, crashes, hasReport, ...(hasReport && question.withReport === true && { report }) };
}

/** The crashing step always stays, without its data if need be. */
function fittingRun(run: CrashedRun, bytesMax: number): CrashedRun {
  const last = run.steps.at(-1);
  if (last === undefined) return run;
  const steps = fittingLast(run.steps, bytesMax - ENVELOPE_BYTES);
  if (steps.at(-1) === last) return { boot: run.boot, steps };
  const bare = run.steps.map(({ data: _data, context: _context, ...step }) => step);
  const fitted = fittingLast(bare, bytesMax - ENVELOPE_BYTES);
  return { boot: run.boot, steps: fitted.at(-1) === bare.at(-1) ? fitted : bare.slice(-1) };
}
