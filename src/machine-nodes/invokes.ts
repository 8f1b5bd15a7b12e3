/** Finds out whether a machine may start actors, as far as its declaration shows. */
import type { AnyStateMachine } from "xstate";
import { actionsOf, withDescendants } from "../statechart/describe.js";

const answers = new WeakMap<AnyStateMachine, boolean>();

export function invokes(machine: AnyStateMachine): boolean {
  const answer = answers.get(machine) ?? declaresActors(machine);
  answers.set(machine, answer);
  return answer;
}

function declaresActors(machine: AnyStateMachine): boolean {
  return (
    Object.keys(machine.implementations.actors).length > 0 ||
    withDescendants(machine.root).some(({ invoke }) => invoke.length > 0) ||
    actionsOf(machine).some((action) => Reflect.get(Object(action), "type") === "xstate.spawnChild")
  );
}
