/** Reads the transitions of a machine, so that a test can list what it has never taken or entered. */
import type { AnyStateMachine, AnyTransitionDefinition } from "xstate";
import {
  definitionsOf,
  describeMachine,
  type TransitionDescription,
  withDescendants,
} from "../../statechart/describe.js";

/** The machine's transitions in the order of its chart. A copy with stand-ins has them in the same order. */
export function transitionsOf(machine: AnyStateMachine): readonly AnyTransitionDefinition[] {
  return withDescendants(machine.root).flatMap(definitionsOf);
}

/** The states that the machine enters at its start, each after its parent. */
export function initialStatesOf(machine: AnyStateMachine): readonly string[] {
  const { states } = describeMachine(machine);
  const entered = new Map(states.slice(0, 1).map(({ path, type }) => [path, type]));
  for (const { path, parent, type, isInitial } of states) {
    const parentType = parent === null ? undefined : entered.get(parent);
    if (parentType === "parallel" || (parentType !== undefined && isInitial)) entered.set(path, type);
  }
  return [...entered.keys()].slice(1);
}

/** As in `idle: start [isReady] → running`. */
export function describeTransition({ from, label, guard, to }: TransitionDescription): string {
  const condition = guard === null ? "" : ` [${guard}]`;
  const targets = to.length === 0 ? "" : ` → ${to.join(", ")}`;
  return `${from || "any state"}: ${label}${condition}${targets}`;
}
