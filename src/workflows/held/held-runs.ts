/**
 * Runs that durable actors start and hold. A held run is kept, whatever the retention, until it is released. It is
 * created as pending, so that its holder can make sure that it is still wanted before any step runs.
 */
import type { StoredError } from "../../../machines/state/stored-error.js";
import { cancelChild } from "../../../machines/workflows/children.js";
import { cancel } from "../../../machines/workflows/control.js";
import type { WorkflowDefinition, WorkflowName } from "../../../machines/workflows/definition.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunHold, RunSummary, Values } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import { unlessAborted } from "../../base/async/abort.js";
import { codeOf } from "../../base/mishaps.js";
import { instrumentsOf } from "../../tree/node/core/endpoint-core.js";
import { dataRecord } from "../../base/data-checks.js";
import type { Meta } from "../../tree/protocol/messages.js";
import { toStoredError } from "../../statechart/stored-error.js";
import type { DeclaredWorkflow } from "../declarations/builder-types.js";
import { isDeclaredWorkflow } from "../declarations/builder.js";
import { headersIn, runActivity } from "../execution/measured-steps.js";
import { begin, creation, type NewRun } from "../orchestration/creation.js";
import type { RunOptions } from "../orchestration/options.js";
import type { Orchestrator } from "../orchestration/orchestrator.js";
import { heldLookup } from "./held-lookup.js";
import { HeldResults } from "./held-results.js";
import { predecessorOf } from "../orchestration/predecessors.js";
import { type HeldRunStatus, statusOfRun } from "./run-status.js";

export interface NewHeldRun extends Pick<RunOptions, "context" | "tags" | "maxParallel"> {
  readonly id: string;
  readonly actor: NonNullable<RunSummary["actor"]>;
  readonly hold: RunHold;
  readonly workflow: DeclaredWorkflow | WorkflowName;
  /** A rejection becomes the result of the run. */
  variables(): Promise<unknown>;
}

/** One creation of a run. A later run with the same id has another time. */
export type PendingRun = Pick<RunSummary, "id" | "createdMs" | "name" | "actor">;

type Creation = Awaited<ReturnType<typeof creation>> & { readonly isRefused?: true };

/** The codes with which a creation would fail again. */
const REFUSALS: ReadonlySet<string> = new Set([
  "INVALID_OPTION",
  "UNSUPPORTED_PAYLOAD",
  "PAYLOAD_TOO_LARGE",
  "BAD_DEPENDENCY",
  "WORKFLOW_NOT_FOUND",
  "WORKFLOW_REFUSED",
]);
const UNWANTED = "its actor no longer waits for it";

/** Why a held run could not be created as asked. */
export function refusalOf({ hold, context }: Pick<WorkflowState, "hold" | "context">): StoredError | undefined {
  return hold?.isRefused === true ? (context["refusal"] as StoredError) : undefined;
}

export class HeldRuns {
  readonly results: HeldResults;
  readonly lookup: ReturnType<typeof heldLookup>;
  readonly #orchestrator: Orchestrator;
  readonly #definitionOf: (workflow: DeclaredWorkflow) => WorkflowDefinition;

  constructor(orchestrator: Orchestrator, definitionOf: (workflow: DeclaredWorkflow) => WorkflowDefinition) {
    this.#orchestrator = orchestrator;
    this.#definitionOf = definitionOf;
    this.results = new HeldResults(orchestrator);
    this.lookup = heldLookup(orchestrator.state);
    orchestrator.onHeldEnd = (run) => this.results.endedHere(run);
  }

  /** @throws NotHostedError if the state is the store of a root that has none. An outage passes. */
  async check(signal: AbortSignal): Promise<void> {
    const read = this.#orchestrator.state.peers().catch((error: unknown) => {
      if (codeOf(error) === "NOT_HOSTED") throw error;
    });
    await unlessAborted<unknown>(read, signal);
  }

  /** Stores the run unless it exists. Returns null if it is no longer pending. */
  async create(run: NewHeldRun): Promise<PendingRun | null> {
    const { node, schemas } = this.#orchestrator;
    if (isDeclaredWorkflow(run.workflow)) schemas.add(run.workflow);
    if (schemas.hasUnstoredMarks) await schemas.storeMarks();
    const workflow = isDeclaredWorkflow(run.workflow) ? this.#definitionOf(run.workflow) : run.workflow;
    const wish = { ...run, workflow, variables: {}, parent: null, isStarted: false, allowMissingVariables: true };
    const store = async (meta: Meta | null): Promise<PendingRun | null> => {
      const context = { ...run.context, ...headersIn(meta ?? {}) };
      return await this.#store(run, await this.#creation({ ...wish, context }, run));
    };
    return await (instrumentsOf(node)?.around(runActivity(node.path, wish), store) ?? store(null));
  }

  /**
   * Lets the steps run, after the undo of any predecessor. A run that was refused ends instead. Returns false if the run
   * was discarded meanwhile. The actor's earlier runs must have been released before.
   */
  async begin(pending: PendingRun): Promise<boolean> {
    const { id, createdMs } = pending;
    const by = this.#orchestrator.node.path;
    const predecessor = await predecessorOf(this.#orchestrator.state, pending);
    let isStored = false;
    await this.#change(id, (run) => {
      isStored = run.summary.createdMs === createdMs;
      if (run.status !== "pending" || !isStored) return false;
      const refusal = refusalOf({ ...run.summary, context: run.plan.context });
      if (refusal !== undefined) return cancel(run, { by, reason: refusal.message }) === null;
      if (predecessor !== undefined) run.awaitPredecessor();
      return begin(run, by);
    });
    return isStored;
  }

  /** Holds a run that was released, for an actor that has been restored to a time before that. */
  async holdAgain(id: string, hold: RunHold): Promise<void> {
    await this.#change(id, (run) => {
      if (run.hold !== undefined) return false;
      run.hold = hold;
      run.note({ type: "run.held", by: this.#orchestrator.node.path });
      return true;
    });
  }

  /** Deletes a run that is not known to be wanted, unless it has changed. */
  async discard({ id }: PendingRun): Promise<void> {
    await this.#orchestrator.state.delete(id, 1);
  }

  /** Returns null if there is no such run. */
  describe(id: string): Promise<HeldRunStatus | null> {
    return statusOfRun(this.#orchestrator.node, this.#orchestrator.state, id);
  }

  /**
   * Ends the hold. With `isCancel`, the run is cancelled and undoes its steps, even if it has completed. So is a run that
   * an operator has re-run since its result was read.
   */
  async release(id: string, isCancel: boolean): Promise<void> {
    const by = this.#orchestrator.node.path;
    await this.#change(id, (run) => {
      const { hold } = run;
      if (hold === undefined) return false;
      const mode = run.status === "completed" ? "immediate" : hold.cancelMode;
      const runsAgain = !hasEnded(run) && run.steps.undos.length === 0;
      if (isCancel || runsAgain) cancelChild(run, { mode, by, reason: UNWANTED });
      run.hold = undefined;
      run.note({ type: "run.released", by });
      return true;
    });
  }

  async #creation(wish: NewRun, run: NewHeldRun): Promise<Creation> {
    let variables: Values | undefined;
    try {
      variables = dataRecord("input", (await run.variables()) as Values);
      return await creation(this.#orchestrator, { ...wish, variables });
    } catch (error) {
      if (variables !== undefined && !REFUSALS.has(codeOf(error))) throw error;
      const workflow = { name: wish.workflow.name ?? "workflow", steps: [{ id: "start" }] };
      const context = { ...headersIn(wish.context ?? {}), refusal: toStoredError(error) };
      // The refusal must fit, however low the user's limit is.
      const creator = {
        node: this.#orchestrator.node,
        options: { ...this.#orchestrator.options, valueBytesMax: Infinity },
      };
      return { ...(await creation(creator, { ...wish, workflow, context })), isRefused: true };
    }
  }

  async #store({ id, actor, hold }: NewHeldRun, { create, apply, isRefused }: Creation): Promise<PendingRun | null> {
    let pending: PendingRun | null = null;
    await this.#orchestrator.write(id, {
      create: () => {
        const run = create();
        run.hold = isRefused ? { ...hold, isRefused } : hold;
        run.summary = { ...run.summary, actor };
        return run;
      },
      apply: (run) => {
        pending = run.status === "pending" ? run.summary : null;
        return run.summary.version === 0 && apply(run);
      },
    });
    return pending;
  }

  async #change(id: string, apply: (run: Run) => boolean): Promise<void> {
    try {
      await this.#orchestrator.write(id, { apply });
    } catch (error) {
      if (codeOf(error) !== "WORKFLOW_NOT_FOUND") throw error;
    }
  }
}
