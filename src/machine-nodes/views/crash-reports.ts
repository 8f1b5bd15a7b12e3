/** Records a crash by its node's options: `revealPayloads` makes a report, and only `logCrashReports` logs it. */
import { ClearedJson } from "../../base/logging/safe-fields.js";
import { shortened, textOf } from "../../base/mishaps.js";
import { redactSecrets } from "../../base/secrets.js";
import { decodeEvidence, keepEvidence, keptEvidence } from "../../statechart/crash/evidence-store.js";
import { type CrashedRun, type Evidence, RUN_STEPS_MAX, RUNS_MAX } from "../../statechart/crash/evidence.js";
import { type Crash, makeReport } from "../../statechart/crash/make-report.js";
import { isSafeToCopy } from "../../statechart/crash/safe-to-copy.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { ACTION_FAILED, type CrashCause } from "../../statechart/steps/crash-cause.js";
import type { MachineChart } from "../../statechart/describe.js";
import { revealedData, revealedFields } from "../../statechart/revealed-data.js";
import { recordedMarks } from "../../statechart/steps/step-marks.js";
import { recordedType, type StepRecord } from "../../statechart/steps/step-record.js";
import { activeStates, innermostStates } from "../../statechart/view.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { fittingLast } from "../../inspection/operating/fitting.js";

export interface RecordedCrash extends Omit<Crash, "sender"> {
  readonly chart: MachineChart;
  readonly boot: string;
  /** The machine's recent steps without contexts, oldest first. The last has crashed. */
  readonly steps: readonly StepRecord[];
  /** Returns the context that operators may see. */
  readonly readContext: () => unknown;
}

/** What the crash's log line gets. */
export interface CrashFields {
  readonly state: string;
  /** Newest first, such as `pay from shop.desk`. */
  readonly recentEvents: readonly string[];
  readonly report?: ClearedJson;
}

const REVEALED_BYTES_MAX = 16_384;
/** Of the steps before the crashing one, and of the data of each. */
const EARLIER_BYTES_MAX = 32_768;
export const EARLIER_DATA_BYTES_MAX = 1_024;

/** A log line over 4 KiB may be split by another process's output, and the stack needs most of that. */
const LOGGED_EVENTS_MAX = 10;
const LOGGED_EVENTS_BYTES_MAX = 700;
const LOGGED_NAME_LENGTH_MAX = 80;

/** Keeps the crash's evidence, and returns the fields for its log line. It never throws, because the restart must follow. */
export function recordCrash(core: NodeCore, describe: () => RecordedCrash): CrashFields | null {
  try {
    return record(core, describe());
  } catch (error) {
    core.complain("keeping the evidence of a crash", error);
    return null;
  }
}

function record(core: NodeCore, crash: RecordedCrash): CrashFields {
  const { revealPayloads, logCrashReports } = core.options;
  const report = revealPayloads ? makeReport({ ...crash, sender: crash.cause.sender?.name ?? "" }) : null;
  const json = report && JSON.stringify(report);
  const crashing = crashingStep(core, crash);
  const earlier = earlierSteps(crash);
  keepRun(core, crash, [...earlier, crashing], json);
  return {
    state: loggedName(innermostStates(activeStates(crashing.value)).join(" ")),
    recentEvents: loggedEvents([...earlier, crashing]),
    ...(logCrashReports && json !== null && { report: new ClearedJson(json) }),
  };
}

function crashingStep({ options }: NodeCore, { steps, cause, thrown, readContext }: RecordedCrash): StepRecord {
  const { number, atMs, value } = steps.at(-1) as StepRecord;
  const step = {
    number,
    atMs,
    ...recordedCause(cause),
    value,
    status: "error",
    error: sendableText(textOf(thrown)),
  } as const;
  if (!options.revealPayloads) return step;
  const readIfSafe = (): unknown => {
    const context = readContext();
    return isSafeToCopy(context, REVEALED_BYTES_MAX) ? context : undefined;
  };
  return {
    ...step,
    data: keptFields(cause.event, REVEALED_BYTES_MAX),
    context: revealedData(readIfSafe, REVEALED_BYTES_MAX),
  };
}

/** An async action may reject many steps later. Its event has a step already, and is only named again. */
function recordedCause({ event, sender = null, isLate, thrownBy }: CrashCause): Pick<StepRecord, "type" | "actionOf"> {
  const type = recordedType(event.type);
  if (!isLate) return { type, ...recordedMarks({ isIgnored: false, sender }) };
  return { type: ACTION_FAILED, ...(thrownBy === "action" && { actionOf: type }) };
}

/** What the evidence has of an event beside its type. */
export function keptFields(event: { readonly type: string }, bytesMax: number): unknown {
  return isSafeToCopy(event, bytesMax) ? revealedFields(event, bytesMax) : undefined;
}

/** Leaves out the steps of earlier runs. */
function earlierSteps({ steps }: RecordedCrash): StepRecord[] {
  const recent = steps.slice(-RUN_STEPS_MAX);
  const start = recent.findLastIndex(({ type }) => type === "xstate.init");
  return recent.slice(Math.max(0, start), -1);
}

/** Data that is nested as deeply as a message allows is too deep inside the evidence, which then has none. */
function keepRun(core: NodeCore, crash: RecordedCrash, steps: readonly StepRecord[], report: string | null): void {
  const keep = (kept: readonly StepRecord[]): void => {
    const run = { boot: crash.boot, steps: [...fittingLast(kept.slice(0, -1), EARLIER_BYTES_MAX), ...kept.slice(-1)] };
    keepEvidence(core, crash.name, withRun(core, crash, run), report);
  };
  try {
    keep(steps);
  } catch {
    keep(steps.map(({ data: _data, context: _context, ...step }) => step));
  }
}

function withRun(core: NodeCore, { name, chart }: RecordedCrash, run: CrashedRun): Evidence {
  const { transport, revealPayloads } = core.options;
  const kept = keptEvidence(transport, name);
  const before = kept && decodeEvidence(kept);
  const runs = before !== undefined && isEvidenceOf(before, chart.id, revealPayloads) ? before.runs : [];
  return { chart, revealsPayloads: revealPayloads, runs: [...runs, run].slice(-RUNS_MAX) };
}

/** Another machine may have taken the name, or a node that no longer reveals payloads. */
export function isEvidenceOf({ chart, revealsPayloads }: Evidence, machineId: string, mayReveal: boolean): boolean {
  return chart.id === machineId && (mayReveal || !revealsPayloads);
}

function loggedEvents(steps: readonly StepRecord[]): string[] {
  const texts: string[] = [];
  for (const { type, source, actionOf } of steps.slice(-LOGGED_EVENTS_MAX).toReversed()) {
    const name = actionOf === undefined ? loggedName(type) : `an async action of ${loggedName(actionOf)}`;
    const text = source === undefined ? name : `${name} from ${loggedName(source)}`;
    if (Buffer.byteLength(JSON.stringify([...texts, text])) > LOGGED_EVENTS_BYTES_MAX) break;
    texts.push(text);
  }
  return texts;
}

/** The log would not recognize a secret that has been cut. */
function loggedName(name: string): string {
  return shortened(redactSecrets(name), LOGGED_NAME_LENGTH_MAX);
}
