/** Explores the states and transitions of a model. */
import type { AnyStateMachine } from "xstate";
import { withDescendants } from "../describe.js";
import { statePath } from "../view.js";

export interface Model<State, Step> {
  readonly initial: State;
  /** Two states with the same key are one. */
  keyOf(state: State): string;
  stepsOf(state: State): readonly Step[];
  next(state: State, step: Step): State;
}

export interface Graph<State> {
  /** Each as the shortest path reached it. */
  readonly states: readonly State[];
  /** The state at the end of each transition. */
  readonly targets: readonly State[];
}

/** Visits every state and transition, breadth first. To bound the search, throw from `stepsOf`. */
export function explore<State, Step>(model: Model<State, Step>): Graph<State> {
  const states = new Map([[model.keyOf(model.initial), model.initial]]);
  const targets: State[] = [];
  // The loop also visits the entries that it adds.
  for (const state of states.values()) {
    for (const step of model.stepsOf(state)) {
      const target = model.next(state, step);
      const key = model.keyOf(target);
      targets.push(target);
      if (!states.has(key)) states.set(key, target);
    }
  }
  return { states: [...states.values()], targets };
}

/** The paths of the states in which a machine can rest. A history state is never active. */
export function statePathsOf(machine: AnyStateMachine): readonly string[] {
  const nodes = withDescendants(machine.root)
    .slice(1)
    .filter(({ type, always }) => type !== "history" && always === undefined);
  return nodes.map(({ path }) => statePath(path));
}
