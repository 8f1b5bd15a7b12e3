/**
 * XState awaits none of the functions that it calls in a step. An `async` guard is always true, and an `async` `assign`,
 * `enqueueActions` or `context` loses its result, so a machine with one of those is rejected. The others, such as `input`, give
 * a promise as a value. Nothing might handle its rejection, which would end the process, so that is logged.
 */
import { types } from "node:util";
import type { AnyStateMachine } from "xstate";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf, surface } from "../../base/mishaps.js";
import { type BuiltinAction, builtinActionsOf } from "./action-patches.js";
import { definitionsOf, withDescendants } from "../describe.js";
import { reportListenerError, whenRejected } from "./guarded-listeners.js";
import { OWNER } from "./system-owner.js";

type UserFunction = (...args: unknown[]) => unknown;

const searched = new WeakSet<AnyStateMachine>();

/** Rejects the machine, or from now on logs the rejections of its `async` functions. @throws InvalidOptionError */
export function catchAsyncSlips(machine: AnyStateMachine, option = "machine"): void {
  if (searched.has(machine)) return;
  const states = withDescendants(machine.root);
  const transitions = states.flatMap(definitionsOf);
  const actions = builtinActionsOf(machine);
  const slip = firstSlipOf(machine, actions);
  if (slip !== undefined) {
    const problem = `but ${slip} of ${machine.id} is async, and XState does not wait for it; move that work into an invoked promise`;
    throw new InvalidOptionError(option, undefined, "a machine whose steps are synchronous", problem);
  }
  searched.add(machine);
  const assignments = actions.map(({ assignment }) => assignment);
  const invocations = states.flatMap(({ invoke }) => invoke);
  for (const holder of [states, transitions, actions, assignments, invocations].flat()) replaceAsyncFields(holder);
}

/** Names a function whose promise XState would take for its result. */
function firstSlipOf(machine: AnyStateMachine, actions: readonly BuiltinAction[]): string | undefined {
  if (isAsync(machine.config.context)) return "the context";
  for (const [name, guard] of Object.entries(machine.implementations.guards))
    if (hasAsyncPart(guard)) return `the guard ${name}`;
  for (const state of withDescendants(machine.root))
    if (definitionsOf(state).some(({ guard }) => hasAsyncPart(guard))) return `a guard in the state ${state.id}`;
  if (actions.some(({ assignment }) => isAsync(assignment))) return "an assign";
  const queues = actions.filter(({ type }) => type === "xstate.enqueueActions");
  return queues.some((queue) => Object.values(queue).some(isAsync)) ? "an enqueueActions" : undefined;
}

/** It looks into `and`, `or` and `not`, at any depth. */
function hasAsyncPart(guard: unknown): boolean {
  const operands = propertyOf(guard, "guards");
  return isAsync(guard) || (Array.isArray(operands) && operands.some(hasAsyncPart));
}

/** No getter runs. */
function replaceAsyncFields(holder: unknown): void {
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(holder ?? {}))) {
    if (isAsync(value)) Reflect.set(holder as object, name, catching(value));
  }
}

function isAsync(value: unknown): value is UserFunction {
  return types.isAsyncFunction(value);
}

/** A proxy keeps the function's name, and is not replaced again. */
function catching(run: UserFunction): UserFunction {
  return new Proxy(run, { apply: callCatching });
}

function callCatching(run: UserFunction, receiver: unknown, args: unknown[]): unknown {
  const result = run.apply(receiver, args);
  const system = propertyOf(propertyOf(args[0], "self"), "system");
  whenRejected(result, (error) => report(system, error));
  return result;
}

/** XState tells some functions nothing of their actor, so such an error becomes a warning of the process. */
function report(system: unknown, error: unknown): void {
  if (typeof system === "object" && system !== null && OWNER in system) reportListenerError(system, error);
  else surface(error, "a machine's async function, which XState does not await, has rejected");
}
