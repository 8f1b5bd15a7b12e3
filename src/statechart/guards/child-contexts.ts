/**
 * Keeps the asynchronous context of an invoked promise or callback from the work of later callers. Without it, a machine
 * that queues jobs would run them all as the first job's caller, since each starts when the promise before it resolves.
 */
import type { AnyActor, AnyActorLogic, AnyActorRef, AnyEventObject } from "xstate";
import { runDetached } from "../../base/async-context.js";
import { isMachine } from "../describe.js";

/** XState passes every event through this method of an actor system, and leaves it out of its types. */
interface RelayingSystem {
  _relay: (source: AnyActor | undefined, target: AnyActorRef, event: AnyEventObject) => void;
}

/** The number of the latest event when each child was created. */
const createdAt = new WeakMap<AnyActor, number>();

export class ChildContexts {
  #events = 0;

  constructor(system: AnyActor["system"]) {
    const relaying = system as unknown as RelayingSystem;
    const relay = relaying["_relay"].bind(system);
    relaying["_relay"] = (source, target, event) => {
      if (source !== undefined && this.#isExpired(source)) runDetached(() => relay(source, target, event));
      else relay(source, target, event);
    };
  }

  /** A machine is left out, because it sends only during a step, in that step's context. */
  add(child: AnyActor): void {
    if (!isMachine(child.logic as AnyActorLogic)) createdAt.set(child, this.#events);
  }

  /** Call this before a caller's event. The existing children then no longer pass their contexts on. */
  expire(): void {
    this.#events++;
  }

  #isExpired(actor: AnyActor): boolean {
    return (createdAt.get(actor) ?? Infinity) < this.#events;
  }
}
