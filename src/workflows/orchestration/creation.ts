/** The operation by which a run comes about. */
import type { Workflow, WorkflowDefinition, WorkflowName } from "../../../machines/workflows/definition.js";
import type { RunSummary, Values } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import { OrchestrationError } from "../../errors.js";
import type { Endpoint } from "../../node/node.js";
import { resolve } from "../definition/catalog.js";
import { checkVariables, toObject } from "../definition/definition-checks.js";
import { boundedJson } from "../definition/json.js";
import type { Attempt } from "../execution/attempt.js";
import { wallMs } from "../execution/waiting.js";
import type { ResolvedOptions, RunOptions } from "./options.js";
import type { Operation } from "./run-writer.js";

interface Creator {
  readonly node: Endpoint;
  readonly options: ResolvedOptions;
}

interface Wish extends RunOptions {
  readonly id: string;
  /** Checked. */
  readonly workflow: WorkflowDefinition | WorkflowName;
  readonly parent: RunSummary | null;
  readonly isStarted: boolean;
}

/** A workflow that runs itself without end fails. */
const GENERATIONS_MAX = 32;

export async function creation({ node, options }: Creator, wish: Wish): Promise<Operation> {
  const { id, parent, writes = [] } = wish;
  for (const write of writes) options.state.checkWrite(write);
  const variables = boundedJson("variables", wish.variables ?? {}, options.valueBytesMax);
  const context = boundedJson("context", wish.context ?? {}, options.valueBytesMax);
  const identity = { id, tags: [...(wish.tags ?? [])], parent: parent?.id ?? null, depth: (parent?.depth ?? -1) + 1 };
  const definition = await resolve(options.state, wish.workflow);
  checkVariables(definition, variables);
  const plan = {
    definition,
    variables,
    context,
    maxParallel: wish.maxParallel ?? definition.maxParallel ?? options.maxParallel,
  };
  let made: Run | null = null;
  return {
    writes,
    create: () => (made = Run.create({ ...identity, createdMs: wallMs(node.clock) }, plan)),
    apply: (run) => {
      if (run === made) run.note({ type: "run.created", by: node.path });
      if (wish.isStarted) begin(run, node.path);
      return run === made;
    },
  };
}

/** Whether it was pending. */
export function begin(run: Run, by: string): boolean {
  if (run.status !== "pending") return false;
  run.note({ type: "run.started", by });
  return run.turn("run.resumed");
}

/** An input that is no object is the variable `input`. */
export function childCreation(creator: Creator, { id, summary: parent, assignment }: Attempt): Promise<Operation> {
  if (parent.depth >= GENERATIONS_MAX)
    throw new OrchestrationError("WORKFLOW_REFUSED", `child workflows are nested more than ${GENERATIONS_MAX} deep`);
  const { step, input, workflowContext: context } = assignment;
  const variables =
    typeof input === "object" && input !== null && !Array.isArray(input) ? (input as Values) : { input };
  return creation(creator, {
    id,
    workflow: toObject(step.workflow as Workflow),
    parent,
    isStarted: true,
    variables,
    context,
  });
}
