/** Explores a model with XState's graph functions. */
import type { AnyActorLogic, AnyStateMachine } from "xstate";
import { getAdjacencyMap, getStateNodes } from "xstate/graph";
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

/** An entry of XState's adjacency map. Each snapshot wraps a state of the model. */
interface Vertex<State> {
  readonly state: { readonly state: State };
  readonly transitions: Readonly<Record<string, Pick<Vertex<State>, "state">>>;
}

/** Visits every state and transition, breadth first. To bound the search, throw from `stepsOf`. */
export function explore<State, Step>(model: Model<State, Step>): Graph<State> {
  const snapshotOf = (state: State): object => ({ status: "active", state });
  const logic: AnyActorLogic = {
    getInitialSnapshot: () => snapshotOf(model.initial),
    getPersistedSnapshot: (snapshot) => snapshot,
    transition: ({ state }, { step }) => snapshotOf(model.next(state, step)),
  };
  const adjacency = getAdjacencyMap(logic, {
    events: ({ state }) => model.stepsOf(state).map((step, place) => ({ type: `step ${place}`, step })),
    serializeEvent: ({ type }) => type,
    serializeState: ({ state }) => `state ${model.keyOf(state)}`,
  });
  const vertices: readonly Vertex<State>[] = Object.values(adjacency);
  return {
    states: vertices.map(({ state }) => state.state),
    targets: vertices.flatMap(({ transitions }) => Object.values(transitions).map(({ state }) => state.state)),
  };
}

/** The paths of the states in which a machine can rest. A history state is never active. */
export function statePathsOf(machine: AnyStateMachine): readonly string[] {
  const nodes = getStateNodes(machine).filter(({ type, always }) => type !== "history" && always === undefined);
  return nodes.map(({ path }) => statePath(path));
}
