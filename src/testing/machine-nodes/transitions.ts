/** Names the transitions of a machine, so that a test can list those that it has never taken. */
import type { AnyStateMachine, AnyTransitionDefinition } from "xstate";
import {
  definitionsOf,
  describeMachine,
  type TransitionDescription,
  withDescendants,
} from "../../tree/statechart/describe.js";

/** The machine's transitions in the order of its chart. A copy with stand-ins has them in the same order. */
export function transitionsOf(machine: AnyStateMachine): readonly AnyTransitionDefinition[] {
  return withDescendants(machine.root).flatMap(definitionsOf);
}

/** Describes the transitions whose positions are not in `taken`, as in `idle: start [isReady] → running`. */
export function untakenTransitions(machine: AnyStateMachine, taken: ReadonlySet<number>): readonly string[] {
  const untaken = describeMachine(machine).transitions.filter((_, position) => !taken.has(position));
  return untaken.map(describeTransition);
}

function describeTransition({ from, label, guard, to }: TransitionDescription): string {
  const condition = guard === null ? "" : ` [${guard}]`;
  const targets = to.length === 0 ? "" : ` → ${to.join(", ")}`;
  return `${from || "any state"}: ${label}${condition}${targets}`;
}
