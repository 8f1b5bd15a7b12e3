/** Completes a snapshot of plain XState with what XState does not persist: the timers, and which invocations have ended. */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { textOf } from "../../base/mishaps.js";
import { isMachine, withDescendants } from "../../statechart/describe.js";
import { activeNodes, logicOf, misfitOf } from "./fit.js";
import { InvalidSnapshot } from "./persisted-snapshot.js";
import { ownCopy } from "../../base/own-copy.js";
import { AS_PLAIN_DATA, unmark } from "./snapshot-codec.js";
import type { Stored, StoredAfter, StoredChild } from "./stored-snapshot.js";

/** Starts each `after` of the active states at `nowMs`. What does not fit is left for `misfitOf`. @throws InvalidSnapshot */
export function completeImported(machine: AnyStateMachine, stored: Stored, nowMs: number): Stored {
  // With another status, only the states are checked.
  if (stored.status !== "active" || misfitOf(machine, { ...stored, status: "stopped" }) !== null) return stored;
  const nodes = activeNodes(machine.root, stored.value);
  const children = Object.entries(stored.children ?? {}).map(([id, child]): [string, StoredChild] => {
    const logic = logicOf(machine, child.src);
    return [
      id,
      isMachine(logic) ? { ...child, snapshot: completeImported(logic, child.snapshot as Stored, nowMs) } : child,
    ];
  });
  return {
    ...stored,
    children: Object.fromEntries(children),
    timers: nodes.flatMap((node) => timersOf(node, stored.context, nowMs)),
    settled: nodes.flatMap((node) => node.invoke.map(({ id }) => id).filter((id) => canOutlast(node, id))),
  };
}

function timersOf(node: AnyStateNode, context: unknown, nowMs: number): StoredAfter[] {
  return [...new Set(node.after.map(({ delay }) => String(delay)))].map((after) => ({
    state: node.id,
    after,
    dueAtMs: nowMs + delayOf(node, after, context),
  }));
}

function delayOf(node: AnyStateNode, after: string, context: unknown): number {
  const problem = `the delay ${after} of state ${node.id} cannot be computed from the context`;
  let delay: unknown = Number.isNaN(Number(after)) ? node.machine.implementations.delays[after] : Number(after);
  try {
    if (typeof delay === "function")
      delay = delay({ context: unmark(ownCopy(context), AS_PLAIN_DATA), event: { type: "xstate.init" } });
  } catch (thrown) {
    throw new InvalidSnapshot(`${problem}: ${textOf(thrown)}`, { cause: thrown });
  }
  if (!Number.isFinite(delay)) throw new InvalidSnapshot(`${problem}: it is not a finite number`);
  return Math.max(0, delay as number);
}

/** Whether the state can still be active after this invocation has ended. Only then may its child be missing. */
function canOutlast(node: AnyStateNode, id: string): boolean {
  const [done, error] = [`xstate.done.actor.${id}`, `xstate.error.actor.${id}`];
  return !isLeftOn(node, done) || (node.transitions.has(error) && !isLeftOn(node, error));
}

function isLeftOn(node: AnyStateNode, eventType: string): boolean {
  const transitions = node.transitions.get(eventType) ?? [];
  const inside = withDescendants(node);
  return (
    transitions.some(({ guard }) => guard === undefined) &&
    transitions.every(({ target = [] }) => target.some((state) => !inside.includes(state)))
  );
}
