/** The events that a kind's machines have transitions for, in any state. */
import type { AnyActorLogic } from "xstate";
import { describeMachine, handles, isMachine } from "../../statechart/describe.js";
import { isForCallers } from "../../statechart/view.js";
import { actorsOf } from "../statechart/listed-actors.js";
import type { ActorKind } from "./actor-kind.js";

const byKind = new WeakMap<ActorKind, readonly string[]>();

/** Returns the sorted descriptors, which may end with a wildcard. Child machines count, because events can be forwarded. */
export function declaredEventsOf(kind: ActorKind): readonly string[] {
  const events = byKind.get(kind) ?? descriptorsOf([kind.machine, ...Object.values(kind.settings.actors ?? {})]);
  byKind.set(kind, events);
  return events;
}

export function declaresEvent(kind: ActorKind, type: string): boolean {
  const events = declaredEventsOf(kind);
  return events.includes(type) || events.some((descriptor) => handles(descriptor, type));
}

function descriptorsOf(roots: readonly AnyActorLogic[]): readonly string[] {
  const logics = new Set(roots);
  for (const logic of logics) for (const child of Object.values(actorsOf(logic))) logics.add(child);
  const transitions = [...logics].flatMap((logic) => (isMachine(logic) ? describeMachine(logic).transitions : []));
  return [...new Set(transitions.map(({ event }) => event).filter(isForCallers))].toSorted();
}
