/**
 * XState awaits no guard, `assign`, `input` or `context`. If such a function is `async` and rejects, nothing handles the
 * rejection, and that ends the process. So each one that is declared `async` is replaced, once for each machine, by one
 * that returns the same promise and logs its rejection. Other machines stay as they are.
 */
import { types } from "node:util";
import type { AnyStateMachine } from "xstate";
import { propertyOf, surface } from "../../base/mishaps.js";
import { builtinActionsOf } from "./action-patches.js";
import { definitionsOf, withDescendants } from "../describe.js";
import { reportListenerError, whenRejected } from "./guarded-listeners.js";
import { OWNER } from "./system-owner.js";

type UserFunction = (...args: unknown[]) => unknown;

const searched = new WeakSet<AnyStateMachine>();

/** From now on, the rejection of an `async` function that XState calls for this machine is logged. */
export function catchAsyncSlips(machine: AnyStateMachine): void {
  if (searched.has(machine)) return;
  searched.add(machine);
  const states = withDescendants(machine.root);
  const transitions = states.flatMap(definitionsOf);
  const actions = builtinActionsOf(machine);
  const { guards } = machine.implementations;
  const holders = [
    ...[states, transitions, actions].flat(),
    ...actions.map(({ assignment }) => assignment),
    ...states.flatMap(({ invoke }) => invoke),
    guards,
    ...[...Object.values(guards), ...transitions.map(({ guard }) => guard)].flatMap(operandListsOf),
  ];
  for (const holder of holders) replaceAsyncFields(holder);
  const { context } = machine.config;
  if (isAsync(context)) Reflect.set(machine, "config", { ...machine.config, context: catching(context) });
}

/** The lists of guards in `and`, `or` and `not`, at any depth. */
function operandListsOf(guard: unknown): unknown[] {
  const operands = propertyOf(guard, "guards");
  return Array.isArray(operands) ? [operands, ...operands.flatMap(operandListsOf)] : [];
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

/** XState tells a guard nothing of its actor, so that error becomes a warning of the process. */
function report(system: unknown, error: unknown): void {
  if (typeof system === "object" && system !== null && OWNER in system) reportListenerError(system, error);
  else surface(error, "a machine's async function, which XState does not await, has rejected");
}
