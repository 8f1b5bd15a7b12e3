/**
 * Keeps a retry without a delay from freezing the process. If a promise settles at once, and its `onError` or `onDone`
 * invokes it again, the whole cycle runs in microtasks, and no timer, socket or other machine gets its turn.
 *
 * An _end_ is the event with which an invocation gives itself its result or its error.
 *
 * PEN1. A system's first `FREE_ENDS` ends in an event-loop iteration never wait, so they keep XState's order of microtasks.
 * PEN2. Further ends wait for a later iteration once this one has grown too long, in their order and their async context.
 */
import type { AnyActor, AnyActorRef, AnyEventObject } from "xstate";
import { boundToContext } from "../../base/async-context.js";
import { propertyOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import { afterYield, mustYield } from "../../base/time/yielding.js";
import { FAIL } from "./guarded-invocation.js";
import type { Relay } from "./untyped-events.js";

const FREE_ENDS = 32;
const ENDS: ReadonlySet<unknown> = new Set([
  "xstate.promise.resolve",
  "xstate.promise.reject",
  "xstate.observable.complete",
  "xstate.observable.error",
  FAIL,
]);

/** The number of each system's ends in this event-loop iteration. */
const endCounts = new Map<object, number>();

/** Does nothing under a test's clock, where the computer's speed must not change the order of events. */
export function paceEndsOf(system: AnyActor["system"], clock: Clock): void {
  if (clock !== realClock) return;
  const relay = (Reflect.get(system, "_relay") as Relay).bind(system);
  let waitingCount = 0;
  Reflect.set(system, "_relay", (source: AnyActorRef | undefined, target: AnyActorRef, event: AnyEventObject) => {
    const waits = ENDS.has(propertyOf(event, "type")) && (waitingCount > 0 || countEnd(system) === "tooMany");
    if (!waits) return relay(source, target, event);
    waitingCount++;
    const resume = (): void => {
      waitingCount--;
      if (propertyOf(target.getSnapshot(), "status") === "active") relay(source, target, event);
    };
    afterYield("promise", boundToContext(resume)); // PEN2
  });
}

function countEnd(system: object): "allowed" | "tooMany" {
  if (endCounts.size === 0) realClock.defer(() => endCounts.clear());
  const count = (endCounts.get(system) ?? 0) + 1;
  endCounts.set(system, count);
  return count > FREE_ENDS && mustYield(realClock) ? "tooMany" : "allowed"; // PEN1
}
