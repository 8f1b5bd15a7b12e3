/**
 * Lets a crash report prove itself: takes each crashing step again on the report's own copy, without its actions, and
 * records whether the error has repeated. A report lacks whatever its encoding loses, and whatever else the step has read.
 * Without the proof, a replay would take that for a fix.
 */
import { isDeepStrictEqual } from "node:util";
import type { AnyStateMachine } from "xstate";
import { propertyOf } from "../../../base/mishaps.js";
import type { FailedStep } from "../../steps/crash-cause.js";
import type { CrashReport, Proof } from "../crash-report.js";
import { markerOf } from "../data-encoder.js";
import { isReportedAs } from "../reported-error.js";
import { contained } from "./containment.js";
import type { MessageChecks, ReplayRun } from "./replay-run.js";
import { StepReplay } from "./step-replay.js";
import { readClocks, type Surroundings } from "./surroundings.js";

/** A step that draws random numbers may have crashed only at some. Its guards and assigns run once for each try. */
const TRIES_MAX = 16;
/** The process does nothing else during a proof. */
const PROOF_MS_MAX = 1_000;
const RANDOM_NUMBERS_MAX = 50;
const VARIABLES_MAX = 20;
const VARIABLE_LENGTH_MAX = 64;
/** V8's errors for a write to a frozen or sealed object. A report's copy is neither. */
const FROZEN = /read only|not extensible|Cannot (?:delete|redefine) property/;
/** V8's errors about the memory behind bytes. A report's copy has other memory. */
const MEMORY = /detached ArrayBuffer|(?:start offset|byte length) of \w+Array/;
/** A value of `NODE_ENV` that is only a name, such as `production`. */
const MODE = /^[a-z][a-z-]{0,19}$/i;

const MISSED: Proof = { outcome: "missed" };

/** The most characters that one proof adds to a report. */
export const PROOF_LENGTH_MAX = 300 + 25 * RANDOM_NUMBERS_MAX + (VARIABLE_LENGTH_MAX + 50) * VARIABLES_MAX;

export interface ProvedStep {
  readonly machine: AnyStateMachine;
  readonly step: FailedStep;
  readonly innerPlace: number | null;
  readonly checks: MessageChecks | undefined;
}

/** What one try has read of its surroundings. */
class Readings implements Surroundings {
  readonly randomNumbers: number[] = [];
  readonly env = new Map<string, unknown>();
  readonly clocks = readClocks();
  readonly #endMs: number;

  constructor(endMs: number) {
    this.#endMs = endMs;
  }

  compute<Result>(step: () => Result): Result {
    const leftMs = this.#endMs - performance.now();
    if (leftMs <= 0) throw new Error("the proof has taken too long");
    return contained(step, leftMs);
  }

  random(draw: () => number): number {
    const number = draw();
    this.randomNumbers.push(number);
    return number;
  }

  variable(name: string, present: string | undefined): unknown {
    this.env.set(name, recordOf(name, present));
    return present;
  }

  get fit(): boolean {
    const hasShortNames = [...this.env.keys()].every((name) => name.length <= VARIABLE_LENGTH_MAX);
    return this.randomNumbers.length <= RANDOM_NUMBERS_MAX && this.env.size <= VARIABLES_MAX && hasShortNames;
  }
}

/** A variable may hold a secret under any name, so the report says only whether it was set. */
function recordOf(name: string, value: string | undefined): unknown {
  if (value === undefined) return markerOf("undefined");
  return name === "NODE_ENV" && MODE.test(value) ? value : markerOf("omitted", "never recorded");
}

/** Many libraries read `NODE_ENV`, so an action would often need a stand-in for it. */
function untried(): Proof {
  return { outcome: "untried", env: { NODE_ENV: recordOf("NODE_ENV", process.env["NODE_ENV"]) } };
}

interface Try {
  readonly hasRepeated: boolean;
  readonly hasGaps: boolean;
  /** Null if a step has thrown. */
  readonly run: ReplayRun | null;
  /** The states and the context before the last step. */
  readonly before: unknown;
  readonly readings: Readings;
}

/** Proves the crashing step of one machine. `report` is as it will be read: plain JSON. */
export function proofOf(report: CrashReport, proved: ProvedStep): Proof {
  if (proved.step.thrownBy === "other") return MISSED;
  const tried = tryRepeatedly(report, proved, false, TRIES_MAX);
  return recorded(tried, () => unrepeated(report, proved.step, tried));
}

/** Proves the way from the oldest event, which has no history states and no spawned actors. */
export function earlierProofOf(report: CrashReport, proved: ProvedStep, last: Proof): Proof {
  if (proved.step.thrownBy === "other") return MISSED;
  const tried = tryRepeatedly(report, proved, true, last.randomNumbers === undefined ? 1 : TRIES_MAX);
  const leadsToStep = (): boolean => tried.hasGaps || isDeepStrictEqual(tried.before, beforeLastStep(report, proved));
  return recorded(tried, () => (last.outcome === "untried" && leadsToStep() ? last : MISSED));
}

function recorded({ hasRepeated, readings }: Try, otherwise: () => Proof): Proof {
  if (!hasRepeated) return otherwise();
  if (!readings.fit) return MISSED;
  return {
    outcome: "repeated",
    ...(readings.randomNumbers.length > 0 && { randomNumbers: readings.randomNumbers }),
    ...(readings.env.size > 0 && { env: Object.fromEntries(readings.env) }),
    clocks: readings.clocks,
  };
}

/** A step is untried if it has not repeated only for want of the user's actions or stand-ins. */
function unrepeated({ error }: CrashReport, { action, original }: FailedStep, { hasGaps, run }: Try): Proof {
  if (original?.hasLostChange === true || FROZEN.test(error.message) || MEMORY.test(error.message)) return MISSED;
  if (action !== undefined) return hasGaps || run?.skippedActions.has(action) === true ? untried() : MISSED;
  // An action may have changed what a later guard or assign has read.
  const needsActions = original?.hasChanged === true && (run?.skippedActions.size ?? 0) > 0;
  if (needsActions) return { ...untried(), needsActions };
  return hasGaps ? untried() : MISSED;
}

function tryRepeatedly(report: CrashReport, proved: ProvedStep, isFromOldest: boolean, triesMax: number): Try {
  const endMs = performance.now() + PROOF_MS_MAX;
  for (let count = 1; ; count++) {
    const tried = tryOnce(report, proved, isFromOldest, new Readings(endMs));
    const mayDiffer = tried.readings.randomNumbers.length > 0 && proved.step.thrownBy !== "action";
    if (tried.hasRepeated || !mayDiffer || count === triesMax) return tried;
  }
}

function tryOnce(
  report: CrashReport,
  { machine, innerPlace, checks }: ProvedStep,
  isFromOldest: boolean,
  readings: Readings,
): Try {
  const options = { machine, report, innerPlace, isFromOldest, runsActions: false, checks, surroundings: readings };
  const replay = new StepReplay(options);
  let before: unknown;
  try {
    const { run, steps } = replay.begin();
    for (const step of steps) {
      before = contentOf(run);
      run.take(step);
    }
    return { hasRepeated: false, hasGaps: replay.gaps.size > 0, run, before, readings };
  } catch (thrown) {
    // Reading an error's stand-in would add a gap.
    const hasGaps = replay.gaps.size > 0;
    return { hasRepeated: isReportedAs(thrown, report.error.message), hasGaps, run: null, before, readings };
  }
}

function beforeLastStep(report: CrashReport, { machine, checks }: ProvedStep): unknown {
  const surroundings = new Readings(Infinity);
  const options = { machine, report, innerPlace: null, isFromOldest: false, runsActions: false, checks, surroundings };
  return contentOf(new StepReplay(options).begin().run);
}

function contentOf({ snapshot }: ReplayRun): unknown {
  return [propertyOf(snapshot, "value"), propertyOf(snapshot, "context")];
}
