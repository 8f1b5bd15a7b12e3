/** A run as users see it, and why it does not go on. */
import { failuresOf } from "./advance.js";
import type { WorkflowDefinition } from "./definition.js";
import { hasEnded, type RunStatus, type StepStatus } from "./lifecycles.js";
import type { RunSummary, StepRecord, Values } from "./records.js";
import type { Run } from "./run.js";
import type { Step } from "./step.js";

type Shown = "id" | "status" | "result" | "error" | "progress" | "reason" | "by" | "startedMs" | "endedMs";

export interface StepState extends Pick<StepRecord, Shown> {
  /** Attempts that failed. */
  readonly failures: number;
  /** Attempts that ended with their process. */
  readonly interruptions: number;
  readonly isPaused: boolean;
}

export interface WorkflowState extends RunSummary {
  readonly definition: WorkflowDefinition;
  readonly variables: Values;
  /** By id; the elements of a mapped step are `id[name]`. */
  readonly steps: Readonly<Record<string, StepState>>;
  /** Steps whose failure fails the run. */
  readonly failed: readonly string[];
  /** Steps whose failure was allowed, as a warning. */
  readonly warnings: readonly string[];
  /** The results of the steps on which no other depends, by id. */
  readonly output: Values;
}

export function stateOf(run: Run): WorkflowState {
  const all = [...run.steps.byId.values()];
  const last = all.filter((step) => step.group === null && step.successors.length === 0 && step.result !== undefined);
  const steps: Record<string, StepState> = {};
  for (const step of all) steps[step.id] = stepStateOf(step);
  return Object.assign({}, run.summary, {
    definition: run.plan.definition,
    variables: run.plan.variables,
    steps,
    failed: failuresOf(run, "error").map(({ id }) => id),
    warnings: failuresOf(run, "warning").map(({ id }) => id),
    output: Object.fromEntries(last.map(({ id, result }) => [id, result])),
  });
}

function stepStateOf({ record, result, isPaused }: Step): StepState {
  const { id, status, error, progress, reason, by, startedMs, endedMs, failures = 0, interruptions = 0 } = record;
  return { id, status, result, error, progress, reason, by, startedMs, endedMs, failures, interruptions, isPaused };
}

export interface StepExplanation {
  readonly id: string;
  readonly status: StepStatus;
  readonly explanation: string;
}

export interface RunExplanation {
  readonly status: RunStatus;
  /** One sentence about the whole. */
  readonly explanation: string;
  /** Of steps that have not completed, 100 unless more were asked for: first those that hold up others. */
  readonly steps: readonly StepExplanation[];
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
  const shown = URGENCY.flatMap((status) => all.filter(({ record }) => record.status === status)).slice(0, limit);
  const steps = shown.map((step) => ({ id: step.id, status: step.record.status, explanation: explainStep(run, step) }));
  const { id, progress } = run.summary;
  const first = steps[0] === undefined ? "" : `; step ${steps[0].id} ${steps[0].explanation}`;
  const stands = `run ${id} is ${run.status}, ${progress.ended} of ${progress.total} steps have ended`;
  return { status: run.status, explanation: `${stands}${explainOwner(run, orchestrators)}${first}`, steps };
}

function explainOwner({ summary: { owner, dueMs }, nowMs }: Run, orchestrators: readonly string[]): string {
  if (dueMs === null || dueMs > nowMs || orchestrators.includes(owner ?? "")) return "";
  if (orchestrators.length === 0) return "; no orchestrator is alive: start one";
  return owner === null
    ? "; it waits for an orchestrator with room (runsMax)"
    : `; ${owner} is gone, and another orchestrator is to take over`;
}

function explainStep(run: Run, step: Step): string {
  const { status, error, failures = 0, dueMs = 0, reason, by } = step.record;
  if (status === "failed") return `has failed: ${error?.message}`;
  if (status === "running") {
    return step.mapping === null ? `runs attempt ${failures + 1}` : `waits for ${step.mapping.open} of its elements`;
  }
  if (hasEnded(step.record)) {
    if ((by ?? reason) === undefined && status !== "cancelled")
      return `is ruled out by ${ruleOf(step)}: ${dependenciesOf(run, step, "ended")}`;
    return `was ${status}${by === undefined ? "" : ` by ${by}`}${reason === undefined ? "" : `: ${reason}`}`;
  }
  if (step.isPaused) return "is paused: resume it";
  if (status === "unrunnable") return `cannot run: ${reason}; it goes on when its executor is there`;
  if (status === "waiting" && step.signal === undefined) return `waits for the signal ${step.definition.signal}`;
  if (status === "retrying")
    return `is tried again in ${Math.max(0, dueMs - run.nowMs)} ms; attempt ${failures} failed: ${error?.message}`;
  if (step.verdict === "wait") return `waits for ${ruleOf(step)}: ${dependenciesOf(run, step, "open")}`;
  if (run.status !== "running") return `waits until the run is ${run.status === "pending" ? "executed" : "resumed"}`;
  return `is ready, and waits for room: ${run.steps.running} steps run (maxParallel)`;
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
