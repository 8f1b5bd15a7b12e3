/** Finds out whether a machine invokes actors, as far as its declaration shows. */
import type { AnyStateMachine } from "xstate";
import { withDescendants } from "../statechart/describe.js";

const answers = new WeakMap<AnyStateMachine, boolean>();

export function invokes(machine: AnyStateMachine): boolean {
  const answer = answers.get(machine) ?? withDescendants(machine.root).some(({ invoke }) => invoke.length > 0);
  answers.set(machine, answer);
  return answer;
}
