/** Finds the actor logic that a machine names or invokes. Logic that an action spawns inline cannot be found. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { propertyOf } from "../base/mishaps.js";
import { isMachine } from "./describe.js";

/** Returns each logic with its name, or with the state that invokes it. */
export function childLogicOf({ implementations, root }: AnyStateMachine): [string, unknown][] {
  return [...Object.entries(implementations.actors), ...invokedLogicOf(root)];
}

function invokedLogicOf(node: AnyStateNode): [string, unknown][] {
  const own = [node.config.invoke]
    .flat()
    .map((invoke): [string, unknown] => [`in ${node.id}`, propertyOf(invoke, "src")]);
  return [...own, ...Object.values<AnyStateNode>(node.states).flatMap(invokedLogicOf)];
}

/** Whether the machine, or a machine below it, has this logic. */
export function usesLogic(machine: AnyStateMachine, logic: unknown): boolean {
  return allLogicOf(machine).has(logic);
}

/** Returns the machine, and all logic below it at any depth. */
export function allLogicOf(machine: AnyStateMachine): ReadonlySet<unknown> {
  const found = new Set<unknown>([machine]);
  for (const each of found) {
    if (isMachine(each)) for (const [, child] of childLogicOf(each)) found.add(child);
  }
  return found;
}
