/** One run as it was loaded, from which the parts are cut that a screen shows. */
import { graphOf, type Vertex } from "../../../../machines/workflows/graph.js";
import { hasEnded, type RunStatus, runTable, type StepStatus } from "../../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../../machines/workflows/records.js";
import type {
  RunExplanation,
  StepExplanation,
  StepState,
  WorkflowState,
} from "../../../../machines/workflows/views.js";
import type { Workflows } from "../../../workflows/api.js";
import { tally } from "../lists.js";
import { payload, shownError } from "../payloads.js";
import { type RunEntry, RunHistory } from "./run-history.js";
import { declaredId } from "./step-id.js";

export const RUN_STATUSES = Object.keys(runTable) as readonly RunStatus[];

/** In the order in which a bar of progress shows them. */
export const STEP_STATUSES: readonly StepStatus[] = [
  "completed",
  "failed",
  "unrunnable",
  "running",
  "retrying",
  "waiting",
  "upstream_failed",
  "skipped",
  "cancelled",
  "pending",
];

export const SETTLEMENTS = ["completed", "skipped", "failed"] as const;

type Settlement = (typeof SETTLEMENTS)[number];
type RunAction = `run.${"hold" | "release" | "retry" | "retryUndo" | "cancel"}`;

/** The latest versions whose events are read. */
const VERSIONS_MAX = 1_000;
/** Of a graph that people can still read, and a browser lays out at once. */
const [VERTICES_MAX, EDGES_MAX] = [60, 200];
const SIGNALS_MAX = 100;

export async function loadPicture(runs: Workflows, id: string): Promise<RunPicture> {
  // One after the other: each reads the whole run, and the process has other work between them.
  const run = await runs.get(id);
  const explained = await runs.explain(id, { limit: Number.MAX_SAFE_INTEGER });
  const limit = Math.min(run.version, VERSIONS_MAX);
  return new RunPicture(
    run,
    explained,
    new RunHistory(await runs.history(id, { from: run.version - limit + 1, limit })),
  );
}

export class RunPicture {
  readonly #run: WorkflowState;
  readonly #explained: RunExplanation;
  readonly #history: RunHistory;
  readonly #explanations: ReadonlyMap<string, StepExplanation>;
  /** The steps of the definition in an order in which they can run, each with its elements if it is mapped. */
  readonly #declared = new Map<string, { readonly vertex: Vertex; readonly elements: StepState[] }>();
  readonly #steps: ReadonlyMap<string, StepState>;
  readonly #undoSteps: StepState[] = [];
  /** The steps whose undo has failed, and the mapped steps with such an element. */
  readonly #notUndone = new Set<string>();

  constructor(run: WorkflowState, explained: RunExplanation, history: RunHistory) {
    this.#run = run;
    this.#explained = explained;
    this.#history = history;
    this.#explanations = new Map(explained.steps.map((step) => [step.id, step]));
    this.#steps = new Map(Object.entries(run.steps));
    for (const vertex of graphOf(run.definition) as readonly Vertex[])
      this.#declared.set(vertex.definition.id, { vertex, elements: [] });
    for (const step of this.#steps.values())
      if (step.undoes !== undefined) this.#undoSteps.push(step);
      else if (!this.#declared.has(step.id)) this.#declared.get(declaredId(step.id))?.elements.push(step);
    for (const { status, undoes = "" } of this.#undoSteps)
      if (status === "failed") this.#notUndone.add(undoes).add(declaredId(undoes));
  }

  get size(): number {
    return this.#steps.size + this.#run.version;
  }

  get summary() {
    const {
      definition: _,
      steps: _steps,
      failed: _failed,
      warnings,
      variables,
      context,
      output,
      ...summary
    } = this.#run;
    const signals = hasEnded(summary) ? [] : [...this.#steps.values()].flatMap((step) => step.signals ?? []);
    const { actor, isAwaited } = this.#explained;
    return {
      ...withActions(summary),
      // A child run has those of the top run.
      ...(actor !== undefined && { actor, isAwaited }),
      explanation: this.#explained.explanation,
      childRuns: this.#explained.childRuns ?? [],
      counts: countsOf([...this.#steps.values()]),
      warnings: warnings.length,
      variables: payload(variables),
      context: payload(context),
      output: payload(output),
      signals: [...new Set(signals)].slice(0, SIGNALS_MAX),
      deadlineMs: earliestDeadline(this.#steps.values()),
    };
  }

  /** All steps with a status; or else the declared ones, with the elements of the selected one below it, and then the undo steps. */
  steps(selected: string, status: StepStatus | undefined): readonly StepState[] {
    if (status !== undefined) return [...this.#steps.values()].filter((step) => step.status === status);
    const declared = [...this.#declared].flatMap(([id, { elements }]) =>
      [this.#steps.get(id) ?? [], id === declaredId(selected) ? elements : []].flat(),
    );
    return [...declared, ...this.#undoSteps];
  }

  row(step: StepState) {
    const { id, status, isPaused, failures, dueMs, signals = [], undoes } = step;
    const explanation = this.#explanations.get(id)?.explanation ?? "";
    return {
      id,
      status,
      isPaused,
      shownAs: this.#shownAs(step),
      failures,
      dueMs,
      signals,
      undoes,
      explanation,
      elements: this.#declared.get(id)?.elements.length ?? 0,
      spans: this.#history.spansOf(step),
      actions: this.#actionsOf(step),
    };
  }

  /** Null if the run has no such step. */
  detail(id: string) {
    const [step, declared] = [this.#steps.get(id), this.#declared.get(declaredId(id))];
    if (step === undefined || declared === undefined) return null;
    const { interruptions, by, result, progress } = step;
    const { kind, type, definition } = step.undoes === undefined ? declared.vertex : undoOf(step.undoes);
    const error = step.error && shownError(step.error);
    const payloads = {
      input: payload(definition.input),
      result: payload(result, declaredId(id)),
      progress: payload(progress),
    };
    const childRuns = this.#explanations.get(id)?.childRuns ?? [];
    const facts = { kind, type, node: definition.node, interruptions, error, by, childRuns };
    return { ...this.row(step), ...facts, settlements: this.#settlementsOf(step, kind), ...payloads };
  }

  /** The latest first: all, or those of the selected step and its elements. */
  events(selected: string): readonly RunEntry[] {
    return this.#history.entries
      .filter(({ step = "" }) => selected === "" || step === selected || declaredId(step) === selected)
      .toReversed();
  }

  /** The declared steps. Of too many, those nearest to the selected one, or to the one that holds the run up. */
  graph(selected: string) {
    const shown = this.#around(declaredId(selected || (this.#explained.steps[0]?.id ?? "")));
    const vertices = [...this.#declared]
      .filter(([id]) => shown.has(id))
      .map(([id, { vertex, elements }]) => {
        const { status = "pending", isPaused = false } = this.#steps.get(id) ?? {};
        const dependencies = vertex.dependencies.filter((each) => shown.has(each));
        const shownAs = this.#shownAs({ id, status, isPaused });
        return { id, status, isPaused, shownAs, dependencies, elements: elements.length, counts: countsOf(elements) };
      });
    return { vertices, total: this.#declared.size };
  }

  /** The state that gives a step its colour. A step whose undo has failed keeps the status `completed`. */
  #shownAs({ id, status, isPaused }: Pick<StepState, "id" | "status" | "isPaused">) {
    if (this.#notUndone.has(id)) return "undo_failed";
    return isPaused ? "paused" : status;
  }

  #around(centre: string): ReadonlySet<string> {
    const shown = new Set<string>();
    let edges = 0;
    for (const [id, neighbours] of this.#outwardsFrom(centre)) {
      edges += neighbours.filter((each) => shown.has(each)).length;
      if (edges > EDGES_MAX || shown.add(id).size === VERTICES_MAX) break;
    }
    return shown;
  }

  /** Breadth first; then the steps that are not connected with it. */
  *#outwardsFrom(centre: string): Iterable<readonly [id: string, neighbours: readonly string[]]> {
    const found = new Set(this.#declared.has(centre) ? [centre] : []);
    for (const id of found) {
      const neighbours = this.#neighboursOf(id);
      yield [id, neighbours];
      for (const each of neighbours) found.add(each);
    }
    for (const id of this.#declared.keys()) if (!found.has(id)) yield [id, this.#neighboursOf(id)];
  }

  #neighboursOf(id: string): readonly string[] {
    const { dependencies = [], successors = [] } = this.#declared.get(id)?.vertex ?? {};
    return [...dependencies, ...successors.map(({ definition }) => definition.id)];
  }

  /** The statuses with which an operator can end the step. Only a signal completes a wait for one, because it is checked. */
  #settlementsOf(step: StepState, kind: string): readonly Settlement[] {
    const isMapped = this.#declared.get(step.id)?.vertex.definition.map !== undefined;
    const isUndone = step.undoes === undefined && this.#undoSteps.length > 0;
    const isCancelled = step.undoes === undefined && this.#run.status === "cancelled";
    if (isMapped || isUndone || isCancelled || (hasEnded(step) && step.status !== "failed")) return [];
    return SETTLEMENTS.filter((status) => status !== step.status && (status !== "completed" || kind !== "signal"));
  }

  #actionsOf(step: StepState): readonly RunAction[] {
    if (step.undoes !== undefined) return step.status === "failed" ? ["run.retryUndo"] : [];
    if (["cancelling", "cancelled"].includes(this.#run.status)) return [];
    if (hasEnded(step)) return step.status === "failed" || step.status === "completed" ? ["run.retry"] : [];
    return [step.isPaused ? "run.release" : "run.hold", "run.cancel"];
  }
}

const ACTIONS_BY_STATUS: Partial<Record<RunSummary["status"], readonly RunAction[]>> = {
  pending: ["run.release", "run.cancel"],
  running: ["run.hold", "run.cancel"],
  paused: ["run.release", "run.cancel"],
  failed: ["run.retry"],
};

/** Adds what its status allows. */
export function withActions(run: RunSummary) {
  const actions: readonly RunAction[] =
    run.undo === "failed" ? ["run.retryUndo"] : (ACTIONS_BY_STATUS[run.status] ?? []);
  return { ...run, actions };
}

/** Describes an undo step, which has no entry of its own in the definition. */
function undoOf(stepId: string) {
  return { kind: "undo", type: stepId, definition: { input: undefined, node: undefined } } as const;
}

function earliestDeadline(steps: Iterable<StepState>): number | null {
  let earliestMs = Infinity;
  for (const { dueMs = Infinity } of steps) earliestMs = Math.min(earliestMs, dueMs);
  return earliestMs === Infinity ? null : earliestMs;
}

function countsOf(steps: readonly StepState[]) {
  return tally(
    STEP_STATUSES,
    steps.map(({ status }) => status),
  );
}
