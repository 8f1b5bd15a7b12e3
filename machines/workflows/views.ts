/** A run as users see it, and why it does not go on. */
import { unquotedMessage } from "../state/quoted-data.js";
import { ADVICE, type Remedy } from "../state/remedies.js";
import { spokenDuration } from "../state/spoken-duration.js";
import { failuresOf, verdictOn } from "./advance.js";
import { failurePolicyOf, signalsOf, type WorkflowDefinition } from "./definition.js";
import { withAwaited } from "./given-up.js";
import { hasEnded, type RunStatus, type StepStatus } from "./lifecycles.js";
import type { RunSummary, StepRecord, Values } from "./records.js";
import { partOf } from "./references.js";
import { explainRejectedSignal } from "./rejected-signals.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";
import { formatTime } from "./times.js";
import { UNCERTAIN_UNDO_TEXT, uncertainUndosOf, withUndoStatus } from "./uncertain-undos.js";
import { unmetCondition } from "./waits.js";

type Shown = "id" | "status" | "result" | "error" | "progress" | "reason" | "by" | "startedMs" | "endedMs";

export interface StepState extends Pick<StepRecord, Shown> {
  /** Attempts that failed. */
  readonly failures: number;
  /** Attempts that ended with their process. */
  readonly interruptions: number;
  readonly isPaused: boolean;
  /** When its sleep ends, its wait or attempt times out, or its next attempt is due; milliseconds since 1970. */
  readonly dueMs?: number;
  /** The names of the signals that it still accepts. */
  readonly signals?: readonly string[];
  /** In an undo step: the id of the step that it undoes. */
  readonly undoes?: string;
}

export interface WorkflowState extends RunSummary {
  readonly definition: WorkflowDefinition;
  readonly variables: Values;
  /** The `context` with which the run was created. */
  readonly context: Values;
  /** When the run was started, in milliseconds since 1970; null while it is pending. */
  readonly startedMs: number | null;
  /** By id; the elements of a mapped step are `id[name]`, and an undo step is `id[undo]`. */
  readonly steps: Readonly<Record<string, StepState>>;
  /** Steps whose failure fails the run. */
  readonly failed: readonly string[];
  /** Steps whose failure was allowed, as a warning. */
  readonly warnings: readonly string[];
  /** The definition's `output`, or else the results of the steps on which no other depends, by id. */
  readonly output: Values;
}

/** Adds to a stored summary what is derived on reading. */
export function shownSummary(stored: RunSummary): RunSummary {
  return withUndoStatus(withAwaited(stored));
}

export function stateOf(run: Run): WorkflowState {
  const all = [...run.steps.byId.values()];
  const { status, createdMs, startedMs = status === "pending" ? null : createdMs } = run.summary;
  const steps: Record<string, StepState> = {};
  for (const step of all) steps[step.id] = stepStateOf(step);
  return Object.assign({}, shownSummary(run.summary), {
    definition: run.plan.definition,
    variables: run.plan.variables,
    context: run.plan.context,
    startedMs,
    steps,
    failed: failuresOf(run, "error").map(({ id }) => id),
    warnings: failuresOf(run, "warning").map(({ id }) => id),
    output: outputOf(run, all),
  });
}

function outputOf(run: Run, all: readonly Step[]): Values {
  const { output } = run.plan.definition;
  if (output !== undefined) return (run.fill(null, output) ?? {}) as Values;
  const last = all.filter((step) => (step.group ?? step.undone) === null && step.successors.length === 0);
  return Object.fromEntries(
    last.map((step) => [step.id, shownResult(step)] as const).filter(([, result]) => result !== undefined),
  );
}

/** A mapped step shows its list once every element has ended. */
function shownResult(step: Step): unknown {
  return (step.mapping?.open ?? 0) > 0 ? undefined : step.result;
}

function stepStateOf(step: Step): StepState {
  const { record, isPaused, alarmMs, vertex } = step;
  const { id, status, error, progress, reason, by, startedMs, endedMs, failures = 0, interruptions = 0 } = record;
  const acceptsSignals = vertex.kind === "signal" && !hasEnded(record) && step.signal === undefined;
  return {
    id,
    status,
    result: shownResult(step),
    error,
    progress,
    reason,
    by,
    startedMs,
    endedMs,
    failures,
    interruptions,
    isPaused,
    ...(alarmMs !== Infinity && { dueMs: Math.ceil(alarmMs) }),
    ...(acceptsSignals && { signals: signalsOf(vertex.definition) }),
    ...(record.undoes !== undefined && { undoes: record.undoes }),
  };
}

export interface StepExplanation {
  readonly id: string;
  readonly status: StepStatus;
  readonly explanation: string;
  /** @internal The runs that the explanation names: the step's running child, the child for which that waits, and so on. */
  readonly childRuns?: readonly string[];
}

export interface RunExplanation {
  readonly status: RunStatus;
  /** One sentence about the whole. */
  readonly explanation: string;
  /** Of steps that have not completed, 100 unless more were asked for: first those that hold up others. */
  readonly steps: readonly StepExplanation[];
  /** The durable actor that started it, or the top run above it, with `fromWorkflow`. */
  readonly actor?: { readonly kind: string; readonly id: string };
  /** Whether that actor still waits for it. If not, `rerun` needs `force`. */
  readonly isAwaited?: boolean;
  /** @internal The runs that `explanation` names, as in a step's explanation. */
  readonly childRuns?: readonly string[];
  /** Present if a failed undo blocks the run. */
  readonly remedy?: Remedy;
}

const EXPLAINED_MAX = 100;
const NAMED_MAX = 5;
const URGENCY: readonly StepStatus[] = [
  "unrunnable",
  "failed",
  "waiting",
  "retrying",
  "running",
  "pending",
  "upstream_failed",
  "cancelled",
  "skipped",
];

/** `orchestrators` are those that are alive. */
export function explain(run: Run, orchestrators: readonly string[], limit = EXPLAINED_MAX): RunExplanation {
  const all = [...run.steps.byId.values()];
  const urgent = URGENCY.flatMap((status) => all.filter(({ record }) => record.status === status));
  const causes = failuresOf(run, "error");
  const shown = [...new Set([...urgent.filter((step) => !isTolerated(step)), ...urgent])].slice(0, limit);
  const steps = shown.map((step) => ({ id: step.id, status: step.record.status, explanation: explainStep(run, step) }));
  const { id, progress, actor } = run.summary;
  // A failed step says why the run fails, but not what it waits for until then.
  const holder =
    causes.length === 0
      ? undefined
      : (urgent.find((step) => !hasEnded(step.record)) ?? causes.findLast(({ undone }) => undone !== null));
  const named = new Set([causes[0] ?? shown[0], holder].filter((step) => step !== undefined));
  const first = Array.from(named, (step) => `; step ${step.id} ${explainStep(run, step)}`).join("");
  const stands = `run ${id} is ${run.status}, ${progress.ended} of ${progress.total} steps have ended`;
  return {
    status: run.status,
    explanation: `${stands}${explainOwner(run, orchestrators)}${first}${explainAwaited(run)}${explainUncertain(run)}`,
    steps,
    ...(actor !== undefined && { actor }),
    ...(run.steps.undos.some(({ record }) => record.status === "failed") && { remedy: { action: "retryUndo", id } }),
  };
}

function explainAwaited({ awaited: [id] }: Run): string {
  return id === undefined ? "" : `; the cancelled child workflow of step ${id} has not finished undoing its steps`;
}

function explainUncertain(run: Run): string {
  const named = uncertainUndosOf(run).slice(0, NAMED_MAX);
  return named.map(({ id }) => `; step ${id} ${UNCERTAIN_UNDO_TEXT}`).join("");
}

/** A failure that does not fail the run, or that only sums up the failures of elements. */
function isTolerated({ record, definition, mapping }: Step): boolean {
  return record.status === "failed" && (mapping !== null || failurePolicyOf(definition).severity !== "error");
}

function explainOwner({ summary: { owner, dueMs, isParked }, nowMs }: Run, orchestrators: readonly string[]): string {
  if (isParked === true && orchestrators.length > 0) return "";
  if (dueMs === null || dueMs > nowMs || orchestrators.includes(owner ?? "")) return "";
  if (orchestrators.length === 0) return "; no orchestrator is alive: start one";
  return owner === null
    ? "; it waits for an orchestrator with capacity (runsMax)"
    : `; ${owner} is gone, and another orchestrator will take over`;
}

function explainStep(run: Run, step: Step): string {
  return explainStatus(run, step) + explainRejectedSignal(step);
}

function explainStatus(run: Run, step: Step): string {
  const { status, error, failures = 0, dueMs = 0, reason, by } = step.record;
  if (status === "failed")
    return `has failed: ${unquotedMessage(error)}${step.undone === null ? "" : `; ${ADVICE.retryUndo}`}`;
  if (step.undone !== null && (status === "upstream_failed" || step.verdict === "wait"))
    return "waits for an earlier undo step";
  if (status === "running") {
    return step.mapping === null ? `runs attempt ${failures + 1}` : `waits for ${step.mapping.open} of its elements`;
  }
  if (step.isUselessWait) return "no longer waits: the run fails, and all steps after it are ruled out";
  if (hasEnded(step.record)) {
    if ((by ?? reason) === undefined && status !== "cancelled") return explainRuledOut(run, step);
    return `was ${status}${by === undefined ? "" : ` by ${by}`}${reason === undefined ? "" : `: ${reason}`}`;
  }
  if (step.isPaused) return "is paused: resume it";
  if (run.hasPredecessor) return "waits until the actor's earlier run has undone its steps";
  if (run.awaited.has(step.id)) return "waits until its previous child workflow has ended";
  if (status === "unrunnable") return `cannot run: ${reason}; it continues once its executor is available`;
  if (status === "waiting" && step.signal === undefined) return explainWait(step);
  if (status === "retrying" && reason !== undefined) return `is snoozed for ${spokenDuration(dueMs - run.nowMs)}`;
  if (status === "retrying")
    return `is tried again in ${spokenDuration(dueMs - run.nowMs)}; attempt ${failures} failed: ${unquotedMessage(error)}`;
  if (verdictOn(run, step) === "wait") {
    if (step.record.isCleanup === true)
      return "cleans up once the steps before it and the cancelled attempts have ended";
    return `waits for ${ruleOf(step)}: ${dependenciesOf(run, step, "open")}`;
  }
  if (run.status !== "running" && run.status !== "cancelling")
    return `waits until the run is ${run.status === "pending" ? "executed" : "resumed"}`;
  return `is ready, and waits for a free slot: ${run.steps.running} steps run (maxParallel)`;
}

function explainRuledOut(run: Run, step: Step): string {
  const unmet = step.verdict === "run" ? unmetCondition(run, step.definition) : undefined;
  if (unmet === undefined) return `is ruled out by ${ruleOf(step)}: ${dependenciesOf(run, step, "ended")}`;
  const signal = partOf(unmet.result, "signal");
  return `is ruled out by when: ${unmet.id} ended with ${typeof signal === "string" ? signal : "no signal"}`;
}

function explainWait({ definition, record: { dueMs } }: Step): string {
  const until = dueMs === undefined ? "" : ` until ${formatTime(dueMs)}`;
  if (definition.sleep !== undefined) return `sleeps${until}`;
  return `waits for the signal ${signalsOf(definition).join(" or ")}${until}`;
}

function ruleOf({ definition }: Step): string {
  return definition.trigger ?? "all_success";
}

function dependenciesOf(run: Run, { group, lead, vertex }: Step, which: "open" | "ended"): string {
  const all =
    group !== null && lead !== null ? [lead] : vertex.dependencies.flatMap((id) => run.steps.byId.get(id) ?? []);
  const meant = all.filter(({ record }) => hasEnded(record) === (which === "ended"));
  const telling = meant.toSorted(
    (one, other) => Number(one.countsAs === "completed") - Number(other.countsAs === "completed"),
  );
  const named = telling.slice(0, NAMED_MAX).map(({ id, record }) => `${id} is ${record.status}`);
  return named.join(", ") + (meant.length > NAMED_MAX ? `, and ${meant.length - NAMED_MAX} more` : "");
}
