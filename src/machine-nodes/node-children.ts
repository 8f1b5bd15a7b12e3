/** The actor logic `nodeChildren`, and its link to the node whose machine invokes it. */
import type { AnyStateMachine, CallbackActorLogic, EventObject } from "xstate";
import { WrongStateError } from "../base/errors.js";
import { usesLogic } from "../statechart/child-logic.js";
import { hostedListener } from "../statechart/logic.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { ChildNews } from "./child-news.js";

const verdicts = new WeakMap<AnyStateMachine, boolean>();

/**
 * Actor logic that sends its parent a `NodeChildEvent` for each child of the node that is up, and again after each change.
 * A child's own events come between its `up` and its `down` or `done`. A pool's members appear in place of the pool.
 * For a supervised child that cannot start, it sends a `NodeChildFailedEvent`; handle `node.childFailed` by name.
 *
 * @example
 * ```ts
 * const lobby = setup({ actors: { nodeChildren } }).createMachine({
 *   invoke: { src: "nodeChildren" },
 *   on: { "node.child": { actions: ({ event }) => console.log(event.id, event.status) } },
 * });
 * ```
 */
export const nodeChildren: CallbackActorLogic<EventObject> = hostedListener((host, sendBack) => {
  const machine = coreOf(host)?.machine as { needChildNews(): ChildNews } | null | undefined;
  if (!machine) throw new WrongStateError("nodeChildren needs a node's own machine");
  return machine.needChildNews().subscribe(sendBack);
});

/** Whether the machine is known, before it runs, to follow its node's children. */
export function followsChildren(machine: AnyStateMachine): boolean {
  if (!verdicts.has(machine)) verdicts.set(machine, usesLogic(machine, nodeChildren));
  return verdicts.get(machine) === true;
}
