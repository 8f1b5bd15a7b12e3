/**
 * Presents the model of a node or a durable actor to `@xstate/graph` as actor logic. The package traverses it breadth
 * first. Each visit links to the one before it, so every result of a traversal is also a path.
 */
import { adjacencyMapToArray, getAdjacencyMap, getShortestPaths, type TraversalOptions } from "@xstate/graph";
import { fromTransition, type TransitionActorLogic, type TransitionSnapshot } from "xstate";

export interface Model<Visit, Step> {
  readonly initial: Visit;
  /** Visits with the same key are one state, and only the first of them is continued. */
  keyOf(visit: Visit): string;
  /** Returns the steps that are possible after a visit. Called once for each state. */
  stepsOf(visit: Visit): readonly Step[];
  next(visit: Visit, step: Step): Visit;
}

export interface Exploration<Visit> {
  /** Each state, as its shortest path reaches it. */
  readonly states: readonly Visit[];
  /** The result of each step from each state, nearest first. */
  readonly targets: readonly Visit[];
}

interface Linked<Visit> {
  readonly previous: Visit | null;
}

interface StepEvent<Step> {
  readonly type: string;
  readonly step: Step;
}

/** Finds all states and transitions. `getShortestPaths` would omit each transition into a state that it has reached. */
export function explore<Visit, Step>(model: Model<Visit, Step>): Exploration<Visit> {
  const graph = getAdjacencyMap(logicOf(model), traversalOf(model));
  return {
    states: Object.values(graph).map(({ state }) => state.context),
    targets: adjacencyMapToArray(graph).map(({ nextState }) => nextState.context),
  };
}

/** Finds the goal that is the fewest steps away, or returns undefined if no goal can be reached. */
export function nearest<Visit, Step>(model: Model<Visit, Step>, isGoal: (visit: Visit) => boolean): Visit | undefined {
  const [path] = getShortestPaths(logicOf(model), { ...traversalOf(model), toState: ({ context }) => isGoal(context) });
  // The path's own snapshots may come from a longer path to the same states, so its steps are taken again.
  return path?.steps.slice(1).reduce((visit, { event }) => model.next(visit, event.step), model.initial);
}

/** Returns the visits from the initial one to `last`. */
export function pathTo<Visit extends Linked<Visit>>(last: Visit): readonly Visit[] {
  const path: Visit[] = [];
  for (let visit: Visit | null = last; visit !== null; visit = visit.previous) path.push(visit);
  return path.toReversed();
}

function logicOf<Visit, Step>(model: Model<Visit, Step>): TransitionActorLogic<Visit, StepEvent<Step>, undefined> {
  return fromTransition((visit: Visit, { step }: StepEvent<Step>) => model.next(visit, step), model.initial);
}

function traversalOf<Visit, Step>(
  model: Model<Visit, Step>,
): TraversalOptions<TransitionSnapshot<Visit>, StepEvent<Step>, undefined> {
  return {
    // Steps are numbered, because JSON cannot hold or distinguish all of a user's samples, such as BigInts and errors.
    events: ({ context }) => model.stepsOf(context).map((step, index) => ({ type: `step ${index}`, step })),
    serializeEvent: ({ type }) => type,
    serializeState: ({ context }) => model.keyOf(context),
  };
}
