/**
 * Checks a stored snapshot against a machine. XState itself restores a snapshot whose timers or children the machine no
 * longer knows, and the actor then waits for ever.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode, StateValue } from "xstate";
import { isMachine, withDescendants } from "../../statechart/describe.js";
import type { Stored, StoredAfter, StoredChild } from "./stored-snapshot.js";
import { isStateValue, statePath } from "../../statechart/view.js";
import { changedDelayOf } from "./changed-delays.js";

const pathsByState = new WeakMap<AnyStateNode, string>();
/** For a state without parallel regions above it: the paths of all states that are active with it. */
const pathsByLeaf = new WeakMap<AnyStateNode, readonly string[]>();
const statesByMachine = new WeakMap<AnyStateMachine, ReadonlyMap<string, AnyStateNode>>();

/** The type of the event that an `after` timer sends, which is also the timer's id. */
export function afterEventType({ after, state }: Pick<StoredAfter, "after" | "state">): string {
  return `xstate.after.${after}.${state}`;
}

/** Lists the active states of a value that fits, the machine's root first. */
export function activeNodes(
  node: AnyStateNode,
  value: StateValue | undefined,
  found: AnyStateNode[] = [],
): AnyStateNode[] {
  found.push(node);
  if (typeof value === "string") found.push(node.states[value] as AnyStateNode);
  else for (const key in value) activeNodes(node.states[key] as AnyStateNode, value[key], found);
  return found;
}

/** As `activeStates`, for a value that fits. Each state's path is computed once, and actors in one state share a list. */
export function activePaths(machine: AnyStateMachine, value: StateValue): readonly string[] {
  const nodes = activeNodes(machine.root, value);
  const leaf = nodes.at(-1) as AnyStateNode;
  const isChain = leaf.path.length === nodes.length - 1;
  let paths = isChain ? pathsByLeaf.get(leaf) : undefined;
  if (paths !== undefined) return paths;
  paths = nodes.slice(1).map(pathOf);
  if (isChain) pathsByLeaf.set(leaf, paths);
  return paths;
}

function pathOf(node: AnyStateNode): string {
  let path = pathsByState.get(node);
  if (path === undefined) pathsByState.set(node, (path = statePath(node.path)));
  return path;
}

/** Returns the first reason why the snapshot does not fit the machine, or null if it fits. */
export function misfitOf(machine: AnyStateMachine, stored: Stored): string | null {
  if (!isStateValue(stored.value)) return "it has no state value";
  if (typeof stored.context !== "object" || stored.context === null) return "its context is not an object";
  const problem = stateMisfit(machine.root, stored.value) ?? historyMisfit(machine, stored);
  if (problem !== null || stored.status !== "active") return problem;
  const nodes = activeNodes(machine.root, stored.value);
  return timerMisfit(nodes, stored) ?? childMisfit(machine, nodes, stored) ?? missingPart(nodes, stored);
}

function stateMisfit(node: AnyStateNode, value: StateValue): string | null {
  const entries: [string, StateValue | undefined][] = typeof value === "string" ? [[value, {}]] : Object.entries(value);
  for (const [key, inner = {}] of entries) {
    const child = Object.hasOwn(node.states, key) ? node.states[key] : undefined;
    if (child === undefined || child.type === "history") return `the machine has no state ${node.id}.${key}`;
    const problem = stateMisfit(child, inner);
    if (problem !== null) return problem;
  }
  if (node.type === "compound" && entries.length !== 1) return `state ${node.id} needs exactly one active child state`;
  if (node.type !== "parallel") return null;
  const regions = Object.values<AnyStateNode>(node.states).filter(({ type }) => type !== "history");
  const missing = regions.find((region) => !entries.some(([key]) => key === region.key));
  return missing === undefined ? null : `the parallel region ${missing.id} is not active`;
}

function historyMisfit(machine: AnyStateMachine, { historyValue = {} }: Stored): string | null {
  for (const [history, states] of Object.entries(historyValue)) {
    const unknown = states.find(({ id }) => stateById(machine, id) === undefined);
    if (unknown !== undefined && stateById(machine, history) !== undefined) {
      return `the history ${history} remembers ${unknown.id}, but the machine has no such state`;
    }
  }
  return null;
}

/** Finds a state by its id. XState's own lookup reads the id as a path, and fails for a key that contains a dot. */
export function stateById(machine: AnyStateMachine, id: string): AnyStateNode | undefined {
  const states = statesByMachine.get(machine) ?? new Map(withDescendants(machine.root).map((node) => [node.id, node]));
  statesByMachine.set(machine, states);
  return states.get(id);
}

function timerMisfit(nodes: readonly AnyStateNode[], stored: Stored): string | null {
  for (const timer of stored.timers ?? []) {
    if (!Number.isFinite(timer.dueAtMs)) return "a timer has no dueAtMs";
    if (timer.state === undefined) {
      if (typeof timer.event?.type !== "string" || !Array.isArray(timer.target))
        return "a timer has no event or target";
    } else if (!nodes.some((node) => node.after.some(({ eventType }) => eventType === afterEventType(timer)))) {
      if (nodes.some((node) => node.id === timer.state && changedDelayOf(node, stored)?.from === timer.after)) continue;
      return `a timer is pending for "after ${timer.after}" of ${timer.state}, which no active state declares`;
    }
  }
  return null;
}

function childMisfit(machine: AnyStateMachine, nodes: readonly AnyStateNode[], stored: Stored): string | null {
  for (const [id, child] of Object.entries(stored.children ?? {})) {
    const logic = logicOf(machine, child.src);
    if (logic === undefined) return `the child ${id} runs ${child.src}, but the machine has no such actor`;
    const invoked = nodes.flatMap((node) => node.invoke).filter((invoke) => invoke.id === id);
    if (invoked.length > 0 && !invoked.some(({ src }) => src === child.src)) {
      return `the child ${id} runs ${child.src}, but its state now invokes another actor`;
    }
    const problem = logicMisfit(logic, child);
    if (problem !== null) return `in the child ${id}, ${problem}`;
  }
  return null;
}

function logicMisfit(logic: AnyActorLogic, { snapshot }: StoredChild): string | null {
  if (!("status" in snapshot)) return "the snapshot has no status";
  if (!isMachine(logic))
    return "value" in snapshot && logic.start !== undefined && !("serial" in snapshot)
      ? "a machine was replaced by other logic"
      : null;
  return snapshot.status === "active" ? misfitOf(logic, snapshot as Stored) : null;
}

/** Finds the logic of a named actor, or of an inline `invoke`, whose source XState names after its state. */
export function logicOf(machine: AnyStateMachine, src: string): AnyActorLogic | undefined {
  const [, place, stateId] = /^xstate\.invoke\.(\d+)\.(.*)$/s.exec(src) ?? [];
  const { actors } = machine.implementations;
  if (stateId === undefined) return Object.hasOwn(actors, src) ? (actors[src] as AnyActorLogic) : undefined;
  const invokes: unknown[] = [stateById(machine, stateId)?.config.invoke].flat();
  const source = (invokes[Number(place)] as { readonly src: string | AnyActorLogic } | undefined)?.src;
  return typeof source === "string" ? undefined : source;
}

function missingPart(nodes: readonly AnyStateNode[], stored: Stored): string | null {
  const { timers = [], children = {}, settled = [] } = stored;
  const pending = new Set(timers.map((timer) => (timer.state === undefined ? "" : afterEventType(timer))));
  for (const node of nodes) {
    const after = node.after
      .filter(({ eventType }) => !pending.has(eventType) && !settled.includes(eventType))
      .find(({ delay }) => String(delay) !== changedDelayOf(node, stored)?.to);
    if (after !== undefined) return `state ${node.id} declares "after ${String(after.delay)}", but no timer is pending`;
    const invoke = node.invoke.find(({ id }) => !Object.hasOwn(children, id) && !settled.includes(id));
    if (invoke !== undefined) return `state ${node.id} invokes ${invoke.id}, but the snapshot has no such child`;
  }
  return null;
}
