/** A flat XState machine as plain data, for whoever draws or lists it. */
import type { AnyStateMachine } from "xstate";

export interface Statechart {
  readonly id: string;
  readonly description: string;
  readonly initial: string;
  readonly states: readonly ChartState[];
  readonly transitions: readonly Transition[];
}

export interface ChartState {
  readonly name: string;
  readonly description: string;
  readonly isFinal: boolean;
  /** Names of its entry actions. */
  readonly entry: readonly string[];
}

/** All transitions from one state to another: parallel arrows would cover each other's labels. */
export interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly labels: readonly string[];
}

type StateNode = AnyStateMachine["root"];

/** `to` is null when it changes no state. */
export interface Transition {
  readonly from: string;
  readonly event: string;
  readonly guard: string | null;
  readonly actions: readonly string[];
  readonly to: string | null;
}

/** What is read of XState's transitions: their types know neither `delay` nor the keys of targets. */
interface Definition {
  readonly eventType: string;
  readonly delay?: string | number;
  readonly guard?: unknown;
  readonly actions: readonly unknown[];
  readonly target: readonly { readonly key: string }[] | undefined;
}

export function statechartOf(machine: AnyStateMachine): Statechart {
  const nodes = Object.values<StateNode>(machine.states);
  return {
    id: machine.id,
    description: machine.root.description ?? "",
    initial: machine.root.initial.target[0]?.key ?? "",
    states: nodes.map(toState),
    transitions: nodes.flatMap(transitionsOf),
  };
}

export function arrowsOf({ transitions }: Statechart): readonly Arrow[] {
  const arrows = new Map<string, Arrow>();
  for (const transition of transitions) {
    const { from, to } = transition;
    const labels = [...(arrows.get(`${from} ${to}`)?.labels ?? []), labelOf(transition)];
    if (to !== null) arrows.set(`${from} ${to}`, { from, to, labels });
  }
  return [...arrows.values()];
}

function labelOf({ event, guard, actions }: Transition): string {
  return `${event}${guard === null ? "" : ` [${guard}]`}${actions.length === 0 ? "" : ` / ${actions.join(", ")}`}`;
}

function toState(node: StateNode): ChartState {
  return {
    name: node.key,
    description: node.description ?? "",
    isFinal: node.type === "final",
    entry: entryActions(node),
  };
}

/** In the order in which XState tries them: eventless first, then by event, candidates in turn. */
function transitionsOf(node: StateNode): readonly Transition[] {
  const definitions = [...(node.always ?? []), ...[...node.transitions.values()].flat()];
  return definitions.map((definition) => toTransition(node.key, definition as unknown as Definition));
}

function toTransition(from: string, definition: Definition): Transition {
  return {
    from,
    event: eventOf(definition),
    guard: definition.guard === undefined ? null : nameOf(definition.guard),
    actions: definition.actions.map(nameOf),
    to: definition.target?.[0]?.key ?? null,
  };
}

function eventOf(definition: Definition): string {
  if (definition.delay !== undefined) return `after ${definition.delay}`;
  return definition.eventType === "" ? "always" : definition.eventType;
}

function nameOf(reference: unknown): string {
  if (typeof reference === "string") return reference;
  if (typeof reference === "object" && reference !== null && "type" in reference) return String(reference.type);
  throw new Error("a guard or action without a name cannot be documented: name it in setup()");
}

/** Entry actions without the timers that XState adds for delayed transitions. */
function entryActions(node: StateNode): readonly string[] {
  return node.entry.filter((action) => !isTimer(action)).map(nameOf);
}

function isTimer(action: unknown): boolean {
  return typeof action === "function" && "delay" in action && action.delay !== undefined;
}
