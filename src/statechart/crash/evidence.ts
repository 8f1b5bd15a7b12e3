/**
 * The _evidence_ of a machine is what operators can still read after it has crashed. A _run_ lasts from a start of the
 * machine to its end. Evidence also arrives from other processes, so this file has the checks of its form.
 */
import { propertyOf } from "../../base/mishaps.js";
import type { MachineChart } from "../describe.js";
import type { StepRecord } from "../steps/step-record.js";
import { isStateValue } from "../view.js";
import { REPORT_DEPTH_MAX, REPORT_LENGTH_MAX } from "./crash-report.js";

export interface CrashedRun {
  /** As in a `MachineDetail`. A machine that restarts in place keeps it, and goes on counting its steps. */
  readonly boot: string;
  /** The last steps, oldest first. The very last has crashed, and only that one has a context. */
  readonly steps: readonly StepRecord[];
}

export interface Evidence {
  /** Its `id` is the machine's own. */
  readonly chart: MachineChart;
  readonly revealsPayloads: boolean;
  /** Oldest first, and never empty. */
  readonly runs: readonly CrashedRun[];
}

export const RUNS_MAX = 5;
export const RUN_STEPS_MAX = 20;

export function crashingStepOf({ steps }: CrashedRun): StepRecord {
  return steps.at(-1) as StepRecord;
}

export function isEvidence(value: unknown): value is Evidence {
  const hasFlag = typeof propertyOf(value, "revealsPayloads") === "boolean";
  return hasFlag && isChart(propertyOf(value, "chart")) && areCrashedRuns(propertyOf(value, "runs"));
}

export function areCrashedRuns(value: unknown): value is readonly CrashedRun[] {
  return isListOf(value, isRun, RUNS_MAX);
}

/** Returns the value of a report's JSON, or undefined if that is garbled, too long or too deep. */
export function parseReport(json: unknown): unknown {
  if (typeof json !== "string" || json.length > REPORT_LENGTH_MAX) return undefined;
  try {
    const report: unknown = JSON.parse(json);
    return typeof propertyOf(report, "version") === "number" && fitsDepth(report, REPORT_DEPTH_MAX)
      ? report
      : undefined;
  } catch {
    return undefined;
  }
}

function fitsDepth(value: unknown, levels: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  return levels > 0 && Object.values(value).every((part) => fitsDepth(part, levels - 1));
}

function isChart(value: unknown): boolean {
  const hasRecords = ["states", "transitions"].every((name) => {
    const items = propertyOf(value, name);
    return Array.isArray(items) && items.every((item) => typeof item === "object" && item !== null);
  });
  return hasRecords && typeof propertyOf(value, "id") === "string" && Array.isArray(propertyOf(value, "events"));
}

function isRun(value: unknown): boolean {
  return typeof propertyOf(value, "boot") === "string" && isListOf(propertyOf(value, "steps"), isStep, RUN_STEPS_MAX);
}

function isStep(step: unknown): boolean {
  if (typeof step !== "object" || step === null) return false;
  const {
    number,
    atMs,
    type,
    status,
    value,
    error = "",
    source = "",
    actionOf = "",
    refusedBy = [],
  } = step as Partial<StepRecord>;
  if (!Array.isArray(refusedBy)) return false;
  const isTime = typeof atMs === "number" && !Number.isNaN(new Date(atMs).getTime());
  const hasStrings = [type, status, error, source, actionOf, ...(refusedBy as unknown[])].every(
    (each) => typeof each === "string",
  );
  return isTime && hasStrings && Number.isSafeInteger(number) && isStateValue(value);
}

/** The list must not be empty. */
function isListOf(value: unknown, isItem: (item: unknown) => boolean, lengthMax: number): boolean {
  return Array.isArray(value) && value.length > 0 && value.length <= lengthMax && value.every(isItem);
}
