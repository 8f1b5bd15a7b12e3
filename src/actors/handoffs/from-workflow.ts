/** `fromWorkflow`: actor logic whose work a workflow run does. */
import type { PromiseActorLogic } from "xstate";
import { hashOf } from "../../../machines/pools/choice.js";
import type { CancelOptions } from "../../../machines/workflows/control.js";
import { encodeWithPlainBytes } from "../../../machines/workflows/typed-values.js";
import { InvalidOptionError } from "../../base/errors.js";
import { oneOf } from "../../base/option-checks.js";
import { CHECKS } from "../../workflows/argument-checks.js";
import type { DeclaredWorkflow, WorkflowTypes } from "../../workflows/declarations/builder-types.js";
import { isDeclaredWorkflow } from "../../workflows/declarations/builder.js";
import type { RunOptions } from "../../workflows/orchestration/options.js";
import { handoffLogic, type HandoffSpec } from "../kind/handoff-logic.js";
import { checkInputNow, type OptionsFor, optionsFor } from "./input-checks.js";

/** The options of a run that an actor starts. */
export interface FromWorkflowOptions extends Pick<RunOptions, "context" | "tags" | "maxParallel"> {
  /** How the run is cancelled when the actor no longer waits for it: the `mode` of `cancel`. @default "graceful" */
  readonly cancelMode?: CancelOptions["mode"];
}

/** What the start of a run carries. The host that delivers it looks the definition up in its own machine. */
export interface PreparedRun {
  readonly name: string;
  readonly digest: number;
  readonly input: unknown;
  readonly options: FromWorkflowOptions;
}

export interface WorkflowSpec extends HandoffSpec {
  readonly workflow: DeclaredWorkflow;
  /** Tells apart the declarations of one name in a machine. */
  readonly digest: number;
}

const OPTIONS = ["context", "tags", "maxParallel", "cancelMode"] as const;

/**
 * Returns actor logic that runs a declared workflow, for `invoke` or `spawn` in a durable actor. Each invocation starts
 * one run, and the actor sleeps until it has ended. Leaving the state or deleting the actor cancels the run, which then
 * undoes its completed steps; a move, a deploy or a crash does not.
 *
 * `onDone` gets the run's `output`. `onError` gets an `ExecutionError`, which `workflows.of(workflow).failureOf` reads.
 *
 * An ended run lists `actor:<shard>` in `waitsFor` until the actor has its result. A new run lists `earlierRun` until
 * the actor's earlier run has been undone or deleted. A crash can leave a cancelled run `pending`; it executes no step.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const { setup } = await import("xstate");
 * const cooling = workflow("cooling", operation<void, void>()).sleep("wait", 86_400_000).build();
 * const machine = setup({ actors: { cool: fromWorkflow(cooling) } }).createMachine({
 *   initial: "cooling",
 *   states: { cooling: { invoke: { src: "cool", onDone: "ready" } }, ready: {} },
 * });
 * ```
 */
export function fromWorkflow<Types extends WorkflowTypes>(
  workflow: DeclaredWorkflow<Types>,
  options: OptionsFor<FromWorkflowOptions, Types["input"]> = {},
): PromiseActorLogic<Types["output"], Types["input"]> {
  if (!isDeclaredWorkflow(workflow))
    throw new InvalidOptionError("workflow", workflow, "a declaration that ends in returns() or build()");
  if (typeof options !== "function") checked(options, undefined);
  const { name } = workflow.definition;
  const digest = hashOf(JSON.stringify(encodeWithPlainBytes(workflow.definition)));
  const prepare = (input: unknown): PreparedRun => {
    checkInputNow(`the workflow ${name}`, workflow.input, input);
    return { name, digest, input, options: checked(options, input) };
  };
  const spec: WorkflowSpec = {
    type: "workflow",
    name,
    input: workflow.input,
    output: workflow.output,
    workflow,
    digest,
    prepare,
  };
  return handoffLogic(spec);
}

function checked(given: OptionsFor<FromWorkflowOptions, never>, input: unknown): FromWorkflowOptions {
  const options = optionsFor(given, input, OPTIONS);
  const { cancelMode = "graceful", ...rest } = options;
  oneOf("options.cancelMode", cancelMode, ["graceful", "immediate"]);
  CHECKS.create("options", rest);
  return options;
}
