/** Views of XState actors for an inspector, with ids and parents that hold across processes. */
import type { AnyActorRef, InspectionEvent } from "xstate";

const views = new WeakMap<object, AnyActorRef>();
/** The actor behind each view that `moveView` has changed. */
const moved = new WeakMap<object, AnyActorRef>();

/** The actor with some fields replaced. A real `_parent` would receive the actor's errors and share its system. */
export function createView(actor: AnyActorRef, fields: Readonly<Record<PropertyKey, unknown>>): AnyActorRef {
  const view: AnyActorRef = new Proxy(actor, {
    get: (_, key): unknown => {
      if (Object.hasOwn(fields, key)) return fields[key];
      const target = moved.get(view) ?? actor;
      const value: unknown = Reflect.get(target, key);
      return typeof value === "function" && key !== "constructor" ? value.bind(target) : value;
    },
  });
  views.set(actor, view);
  return view;
}

/** Lets a view, which an inspector may know already, show another actor. */
export function moveView(view: AnyActorRef, actor: AnyActorRef): AnyActorRef {
  moved.set(view, actor);
  views.set(actor, view);
  return view;
}

/** Creates the view of a user's actor below `node`. XState's own session ids repeat in every process. */
export function createMachineView(actor: AnyActorRef, node: AnyActorRef, processId: string): void {
  const { _parent: parent } = actor;
  const sessionId = `${node.sessionId}/${processId}/${actor.sessionId}`;
  // Stately's inspector names an actor after its machine if the two ids are equal.
  const id = actor.id === actor.sessionId ? sessionId : actor.id;
  createView(actor, { id, sessionId, _parent: (parent && views.get(parent)) ?? node });
}

/** Replaces the event's actors by their views. */
export function withViews(event: InspectionEvent): InspectionEvent {
  const actorRef = views.get(event.actorRef) ?? event.actorRef;
  if (event.type !== "@xstate.event" || event.sourceRef === undefined) return { ...event, actorRef };
  return { ...event, actorRef, sourceRef: views.get(event.sourceRef) ?? event.sourceRef };
}
