/**
 * Hands a system's inspection events straight to its owner. XState copies each of a step's six events to add `rootId`,
 * which takes a tenth of a hosted step. Each event is a new object, so nobody sees that the field is set in place.
 *
 * All systems share the methods, because a replica may run tens of thousands.
 */
import { type AnyActor, type InspectionEvent, type Observer, type Subscription, toObserver } from "xstate";
import { guarded } from "./guarded-listeners.js";

const INSPECTION = Symbol("inspection");

type Listener = (event: InspectionEvent) => void;

interface Inspection {
  readonly rootId: string;
  readonly owner: Listener;
  /** Those of `system.inspect`. */
  observers: Set<Observer<InspectionEvent>> | null;
}

interface InspectedSystem {
  readonly [INSPECTION]: Inspection;
}

/** `owner` must be the system's only observer so far. Later ones are guarded, as by `guardInspectorsOf`. */
export function takeInspectionOf(root: AnyActor, owner: Listener): void {
  const inspection: Inspection = { rootId: root.sessionId, owner, observers: null };
  Object.assign(root.system, { [INSPECTION]: inspection, _sendInspectionEvent: send, inspect });
}

function send(this: InspectedSystem, event: InspectionEvent): void {
  const inspection = this[INSPECTION];
  event.rootId = inspection.rootId;
  inspection.owner(event);
  if (inspection.observers !== null) for (const observer of inspection.observers) observer.next?.(event);
}

function inspect(this: InspectedSystem, given: Observer<InspectionEvent> | Listener): Subscription {
  const observers = (this[INSPECTION].observers ??= new Set());
  const observer = { next: guarded(this, toObserver(given).next) };
  observers.add(observer);
  return { unsubscribe: () => void observers.delete(observer) };
}
