/** `fromTask`: actor logic whose work a task does. */
import type { PromiseActorLogic } from "xstate";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { type DeclaredTask, type DeclaredTaskOptions, isDeclared, specOf } from "../../tasks/task-definition.js";
import { handoffLogic } from "../kind/handoff-logic.js";
import { checkInputNow, type OptionsFor, optionsFor } from "./input-checks.js";

/** These would let two invocations share one task. */
const SHARING = ["id", "idempotencyKey", "debounce"] as const;

/** The options of `tasks.create`, without those that would let two invocations share one task. */
export type FromTaskOptions = Omit<DeclaredTaskOptions, (typeof SHARING)[number]>;

/**
 * Returns actor logic that runs a declared task, for `invoke` or `spawn` in a durable actor. Each invocation creates one
 * task, and the actor sleeps until it has ended. Leaving the state or deleting the actor cancels the task; a move, a
 * deploy or a crash does not.
 *
 * `onDone` gets the result. `onError` gets a `TaskFailedError` after the last attempt, which `taskFailureOf` reads.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const { setup } = await import("xstate");
 * const render = task("render", operation<{ draft: number }, string>());
 * const machine = setup({ actors: { render: fromTask(render, { priority: 5 }) } }).createMachine({
 *   initial: "rendering",
 *   states: { rendering: { invoke: { src: "render", input: { draft: 1 }, onDone: "ready" } }, ready: {} },
 * });
 * ```
 */
export function fromTask<Input, Result>(
  task: DeclaredTask<Input, Result>,
  options: OptionsFor<FromTaskOptions, Input> = {},
): PromiseActorLogic<Result, Input> {
  if (!isDeclared(task)) throw new InvalidOptionError("task", task, "the result of task(name, operation)");
  wishFor(task, undefined, typeof options === "function" ? {} : optionsFor(options, undefined));
  return handoffLogic({
    type: "task",
    name: task.name,
    input: task.input,
    output: task.output,
    prepare: (input): TaskWish => {
      checkInputNow(`the task ${task.name}`, task.input, input);
      return wishFor(task, input, optionsFor(options, input));
    },
  });
}

function wishFor(task: DeclaredTask<never, unknown>, input: unknown, options: FromTaskOptions): TaskWish {
  const valueOf = (name: string): unknown => propertyOf(options, name) ?? propertyOf(task.defaults, name);
  const shared = SHARING.find((name) => valueOf(name) !== undefined);
  if (shared === undefined) return specOf(task, input, options);
  const rule = "left out in fromTask, where each invocation has a task of its own";
  throw new InvalidOptionError(shared, valueOf(shared), rule);
}
