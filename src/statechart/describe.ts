/** Describes a user's machine as plain JSON, so that tools can draw it without importing it. */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition, StateValue } from "xstate";
import { propertyOf } from "../base/mishaps.js";
import { ROUTE_EVENT } from "../tree/protocol/machine-events.js";
import { activeStates, callersCanCause, innermostStates, isForCallers, statePath } from "./view.js";

/** The states, transitions and events of a machine. */
export interface MachineChart {
  readonly id: string;
  /** The machine's own `version`, or null. */
  readonly version: string | null;
  /** Each state after its parent. The first is the machine itself, whose path is empty. */
  readonly states: readonly StateDescription[];
  readonly transitions: readonly TransitionDescription[];
  /** The event types that callers can send, sorted, without wildcards. */
  readonly events: readonly string[];
}

/** One state of a `MachineChart`. */
export interface StateDescription {
  /** The keys from the root, joined with dots: `paid.shipped`. */
  readonly path: string;
  readonly key: string;
  /** The path of the parent, or null for the machine itself. */
  readonly parent: string | null;
  readonly type: "atomic" | "compound" | "parallel" | "final" | "history";
  /** Whether it is the initial state of its parent. */
  readonly isInitial: boolean;
  readonly description: string;
  readonly tags: readonly string[];
  /** Names of the entry actions, exit actions and invoked actors. Unnamed ones are listed as `inline`. */
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly invokes: readonly string[];
}

/** One transition of a `MachineChart`. */
export interface TransitionDescription {
  readonly from: string;
  /** The paths of its targets; empty if it only runs actions. */
  readonly to: readonly string[];
  /** XState's event type; empty for `always`. */
  readonly event: string;
  /** The trigger for display: `pay`, `after 500 ms`, `done: charge`, `always`. */
  readonly label: string;
  readonly guard: string | null;
  readonly actions: readonly string[];
}

const charts = new WeakMap<AnyStateMachine, MachineChart>();

/** Whether the value is an XState 5 machine, made by any copy of XState. */
export function isMachine(value: unknown): value is AnyStateMachine {
  const hasMethods = ["provide", "transition", "getInitialSnapshot"].every(
    (name) => typeof propertyOf(value, name) === "function",
  );
  return hasMethods && typeof propertyOf(value, "root") === "object";
}

/** Returns the chart of a machine. It is computed once per machine. `routes` decides whether callers can send a route. */
export function describeMachine(machine: AnyStateMachine, routes: readonly string[] = []): MachineChart {
  const chart = charts.get(machine) ?? chartOf(machine);
  charts.set(machine, chart);
  return routes.length === 0 ? chart : { ...chart, events: callersEventsOf(chart.transitions, routes) };
}

function chartOf(machine: AnyStateMachine): MachineChart {
  const nodes = withDescendants(machine.root);
  const transitions = nodes.flatMap(transitionsOf);
  return {
    id: machine.id,
    version: machine.version ?? null,
    states: nodes.map(describeState),
    transitions,
    events: callersEventsOf(transitions, []),
  };
}

function callersEventsOf(transitions: readonly TransitionDescription[], routes: readonly string[]): string[] {
  const events = transitions.map(({ event }) => event).filter((type) => isForCallers(type) && !type.endsWith("*"));
  const isOpen = (type: string): boolean => type !== ROUTE_EVENT || routes.length > 0;
  return [...new Set(events)].filter(isOpen).toSorted();
}

/** Lists a state and all states below it, each after its parent. */
export function withDescendants(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values<AnyStateNode>(node.states).flatMap(withDescendants)];
}

function describeState(node: AnyStateNode): StateDescription {
  const { parent } = node;
  return {
    path: statePath(node.path),
    key: node.key,
    parent: parent === undefined ? null : statePath(parent.path),
    type: node.type,
    isInitial: parent?.type === "compound" && initialOf(parent).key === node.key,
    description: node.description ?? "",
    tags: [...node.tags],
    entry: actionNames(node.entry),
    exit: actionNames(node.exit),
    invokes: node.invoke.map(({ src }) => sourceName(src)),
  };
}

/**
 * Reads a state's `initial` from its configuration. XState's own `node.initial` throws if it names no state, although such
 * a machine runs until it enters that state.
 */
export function initialOf(node: AnyStateNode): { readonly key: unknown; readonly actions: readonly unknown[] } {
  const initial: unknown = node.config.initial;
  if (typeof initial === "string") return { key: initial, actions: [] };
  return { key: propertyOf(initial, "target"), actions: [propertyOf(initial, "actions") ?? []].flat() };
}

/** A state's own transitions, in the order of the chart. */
export function definitionsOf(node: AnyStateNode): AnyTransitionDefinition[] {
  return [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
}

function transitionsOf(node: AnyStateNode): TransitionDescription[] {
  return definitionsOf(node).map((definition) => {
    const { target = [], eventType, actions } = definition;
    const guard = writtenGuardOf(definition);
    return {
      from: statePath(node.path),
      to: target.map(({ path }) => statePath(path)),
      event: eventType,
      label: labelOf(node, eventType),
      guard: guard === undefined ? null : guardName(guard),
      actions: actionNames(actions),
    };
  });
}

/** XState gives each route a guard of its own, which compares the event's `to` with the state's id. */
function writtenGuardOf({ eventType, source, target, guard }: AnyTransitionDefinition): unknown {
  if (eventType !== ROUTE_EVENT || source.parent !== undefined) return guard;
  const route = propertyOf(target?.[0]?.config, "route");
  return route === undefined ? guard : propertyOf(route, "guard");
}

function labelOf(node: AnyStateNode, eventType: string): string {
  if (eventType === "") return "always";
  if (eventType.startsWith("xstate.done.state.")) return "done";
  const delay = node.after.find((each) => each.eventType === eventType)?.delay;
  if (delay !== undefined) return `after ${typeof delay === "number" ? durationText(delay) : String(delay)}`;
  const [, outcome, id] = /^xstate\.(done|error|snapshot)\.(?:actor\.)?(.*)$/s.exec(eventType) ?? [];
  if (outcome === undefined) return eventType;
  const name = sourceName(node.invoke.find((each) => each.id === id)?.src ?? id);
  return name === "inline" ? outcome : `${outcome}: ${name}`;
}

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** In the largest unit that divides it: `30 d`, `1500 ms`. */
export function durationText(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms > 0 && ms % size === 0) ?? ["ms", 1];
  return `${ms / unitMs} ${unit}`;
}

/** The name of an invocation's logic in `actors`, or `inline`. */
export function sourceName(source: unknown): string {
  return typeof source === "string" && !source.startsWith("xstate.") ? source : "inline";
}

/** Leaves out `raise` and `cancel`, which XState adds to each state that has an `after`. */
function actionNames(actions: readonly unknown[]): string[] {
  const names = actions.map((action) => nameOf(action, "actions"));
  return names.filter((name) => name !== "raise" && name !== "cancel");
}

/** An inline function is named after the property that holds it, which says nothing. */
function nameOf(value: unknown, property: string): string {
  const name = typeof value === "string" ? value : (propertyOf(value, "type") ?? propertyOf(value, "name"));
  if (typeof name !== "string" || ["", property, "entry", "exit"].includes(name)) return "inline";
  return name.replace(/^xstate\./, "");
}

/** A combined guard names its parts: `and(isPaid, not(isLate))`. */
export function guardName(guard: unknown): string {
  const name = nameOf(guard, "guard");
  if (typeof guard !== "function") return name;
  const parts = propertyOf(guard, "guards");
  if (Array.isArray(parts)) return `${name}(${parts.map(guardName).join(", ")})`;
  const state = propertyOf(guard, "stateValue") as StateValue | undefined;
  if (state === undefined) return name;
  return `stateIn(${typeof state === "string" ? state : innermostStates(activeStates(state)).join(" ")})`;
}

/** Whether a transition's event, which may end with a wildcard, matches this event type. */
export function handles(descriptor: string, type: string): boolean {
  return descriptor === type || (descriptor.endsWith("*") && `${type}.`.startsWith(descriptor.slice(0, -1)));
}

/** Whether any state of the machine handles this event type. */
export function hasTransitionFor({ transitions }: MachineChart, type: string): boolean {
  return transitions.some(({ event }) => handles(event, type));
}

/**
 * Whether a machine in these states has a transition that an event of a caller can cause. `states` are the paths of all
 * active states.
 */
export function takesEvents({ transitions, events }: MachineChart, states: readonly string[]): boolean {
  const active = new Set(["", ...states]);
  return transitions.some(({ from, event }) => active.has(from) && callersCanCause(event, events));
}

export function actionsOf(machine: AnyStateMachine): readonly unknown[] {
  const actions = withDescendants(machine.root).flatMap((node) => {
    const transitions = [...[...node.transitions.values()].flat(), ...(node.always ?? [])];
    return [...node.entry, ...node.exit, ...transitions.flatMap((transition) => transition.actions)];
  });
  return [...actions, ...Object.values<unknown>(machine.implementations.actions)];
}
