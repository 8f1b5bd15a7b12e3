/** The operation by which a run comes about. */
import { advance } from "../../../machines/workflows/advance.js";
import { directChild } from "../../../machines/workflows/children.js";
import type { Workflow, WorkflowDefinition, WorkflowName } from "../../../machines/workflows/definition.js";
import type { Ancestry, RunChange, RunSummary, Values } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import { isTypedValue } from "../../../machines/workflows/typed-values.js";
import { IdConflictError, InvalidOptionError, OrchestrationError } from "../../base/errors.js";
import type { Endpoint } from "../../node-api/node.js";
import { resolve } from "../definition/catalog.js";
import { checkVariables, toObject } from "../definition/definition-checks.js";
import { boundedFields, countParts } from "../definition/json.js";
import type { Attempt } from "../execution/attempt.js";
import { wallMs } from "../execution/waiting.js";
import type { DefinitionReader, SqlSession, StateManager } from "../state/state-manager.js";
import { inheritKeys } from "./former-children.js";
import type { ResolvedOptions, RunOptions } from "./options.js";
import { placed } from "./parking.js";
import type { Operation } from "./run-writer.js";

interface Creator<State = StateManager> {
  readonly node: Pick<Endpoint, "path" | "clock">;
  readonly options: Pick<ResolvedOptions, "maxParallel" | "valueBytesMax"> & { readonly state: State };
}

type Creation = Required<Pick<Operation, "apply" | "create" | "writes" | "holdsId">>;
type WritingCreator = Creator<Pick<StateManager, "checkWrite" | "inTransaction">>;

export interface NewRun extends RunOptions {
  readonly id: string;
  /** Checked. */
  readonly workflow: WorkflowDefinition | WorkflowName;
  readonly parent: RunSummary | null;
  readonly ancestry?: Ancestry | undefined;
  readonly isStarted: boolean;
  /** The caller gave the id, and may repeat it. */
  readonly holdsId?: boolean;
}

/** A workflow that runs itself without end fails. */
const GENERATIONS_MAX = 32;

/** The name of a run whose definition has none. */
const UNNAMED = "workflow";

/** Of a definition that is given with a start in a transaction, unless `valueBytesMax` is higher. */
const DEFINITION_VALUES_MAX = 1_048_576;

/** The operation changes nothing in a run that exists, except to start it. It is rejected for a run of another workflow. */
export function creation(creator: Creator, wish: NewRun): Promise<Creation> {
  return creationFrom(creator.options.state, creator, wish);
}

async function creationFrom(
  definitions: DefinitionReader,
  { node, options }: WritingCreator,
  wish: NewRun,
): Promise<Creation> {
  const { id, parent, writes = [], allowMissingVariables = false } = wish;
  for (const write of writes) options.state.checkWrite(write);
  const variables = boundedFields("variables", wish.variables ?? {}, options.valueBytesMax);
  const context = boundedFields("context", wish.context ?? {}, options.valueBytesMax);
  const identity = { id, tags: [...(wish.tags ?? [])], parent: parent?.id ?? null, depth: (parent?.depth ?? -1) + 1 };
  const definition = await resolve(definitions, wish.workflow);
  checkVariables(definition, variables, allowMissingVariables);
  const plan = {
    definition,
    variables,
    context,
    maxParallel: wish.maxParallel ?? definition.maxParallel ?? options.maxParallel,
    ...(allowMissingVariables && { allowMissingVariables }),
  };
  const { name = UNNAMED } = definition;
  let made: Run | null = null;
  return {
    writes,
    holdsId: wish.holdsId === true,
    create: () => (made = Run.create({ ...identity, createdMs: wallMs(node.clock) }, plan, wish.ancestry)),
    apply: (run) => {
      // A re-run may have given the run a definition with another name.
      if (run.summary.name !== name && run.plan.definition.name !== name) return conflict(run.summary, name);
      if (run === made) run.note({ type: "run.created", by: node.path });
      if (wish.isStarted) begin(run, node.path);
      return run === made;
    },
  };
}

/** Writes a new run in the caller's transaction. It has no owner, and orchestrators find it once that has committed. */
export async function createInTransaction(creator: WritingCreator, wish: NewRun, writer: string): Promise<void> {
  const { transaction } = wish;
  const { state } = creator.options;
  if (state.inTransaction === undefined) throw needsPostgres();
  checkSize(wish.workflow, creator.options.valueBytesMax);
  const scoped = await state.inTransaction(transaction as SqlSession);
  const { create, apply, writes } = await creationFrom(scoped, creator, wish);
  const run = create();
  apply(run);
  advance(run);
  const change = run.takeChange(writer) as RunChange;
  const { type } = await scoped.commit({
    summary: placed(run, false),
    change,
    writes,
    cursor: null,
    isReserved: false,
  });
  const [existing] = type === "conflict" ? ((await scoped.list?.({ ids: [wish.id] })) ?? []) : [];
  if (existing !== undefined && existing.name !== run.summary.name) throw conflict(existing, run.summary.name);
}

/** Another process loads the run, and would run out of memory at every start. @throws InvalidOptionError */
function checkSize(workflow: NewRun["workflow"], valueBytesMax: number): void {
  const valuesMax = Math.max(valueBytesMax, DEFINITION_VALUES_MAX);
  const values = countParts(workflow);
  if (values <= valuesMax) return;
  const rule = `a definition of at most ${valuesMax} values (keep large data elsewhere, and pass its name)`;
  throw new InvalidOptionError("workflow", values, rule);
}

export function needsPostgres(): InvalidOptionError {
  const rule = "left out unless the state is in PostgreSQL";
  return new InvalidOptionError("transaction", {}, rule, "so use writes instead");
}

function conflict(existing: RunSummary, requested: string): IdConflictError {
  return new IdConflictError("workflow", existing.id, existing.name, requested);
}

/** Whether it was pending. */
export function begin(run: Run, by: string): boolean {
  if (run.status !== "pending") return false;
  run.note({ type: "run.started", by });
  return run.turn("run.resumed");
}

/** An input that is no object is the variable `input`. A new child inherits the idempotency keys of `former`. */
export async function childCreation(creator: Creator, attempt: Attempt, former: Run | null): Promise<Operation> {
  const { id, summary: parent, assignment, order } = attempt;
  const direct = (run: Run): boolean => directChild(run, order, creator.node.path);
  if (order.action === "undo") return { apply: direct };
  if (parent.depth >= GENERATIONS_MAX)
    throw new OrchestrationError(
      "WORKFLOW_REFUSED",
      `child workflows are nested more than ${GENERATIONS_MAX} deep; check for a workflow that starts itself`,
    );
  const { step, input, workflowContext: context } = assignment;
  const hasFields = typeof input === "object" && input !== null && !Array.isArray(input) && !isTypedValue(input);
  const variables = hasFields ? (input as Values) : { input };
  const created = await creation(creator, {
    id,
    workflow: toObject(step.workflow as Workflow),
    parent,
    ancestry: attempt.ancestry,
    isStarted: true,
    variables,
    context,
    allowMissingVariables: attempt.allowMissingVariables,
  });
  const create = (): Run => {
    const child = created.create();
    if (former !== null) inheritKeys(child, former, order.keepKeys);
    return child;
  };
  return { ...created, create, apply: (run) => created.apply(run) || direct(run) };
}
