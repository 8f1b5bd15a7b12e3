/**
 * Lets `sendTo` name a finished child that was removed from `children`. The ids of such children are not stored, so in a
 * machine that has removed one, every unknown id stands for a finished child, which ignores the event.
 */
import type { AnyActorRef, AnyStateMachine } from "xstate";
import { isPlausibleChild } from "../../statechart/guards/child-id-patterns.js";
import { standInForRemoved } from "../../statechart/guards/removed-children.js";
import type { Member } from "./durable-logic.js";
import { toLiveSnapshot } from "./ended-children.js";
import { endedReference } from "./references.js";

/** Call this before a transition of a machine that has removed children. */
export function standInForPruned(member: Member, machine: AnyStateMachine): void {
  standInForRemoved(member.ref, machine, (id, presentIds) => standIn(member, id, presentIds));
}

function standIn(parent: Member, id: string, presentIds: readonly string[]): AnyActorRef {
  const ref = endedReference(parent, [...parent.path, id], toLiveSnapshot({ status: "done" }), 0);
  // XState delivers through `_send`.
  return Object.assign(ref, { _send: () => reportIfUnknown(parent, id, presentIds) });
}

function reportIfUnknown(parent: Member, id: string, presentIds: readonly string[]): void {
  const { tree } = parent;
  if (tree.isStepping && !isPlausibleChild(parent, id, presentIds)) tree.effect({ type: "unknownChild", id });
}
