/**
 * What users give a node to be called all the time, made such that it can harm nobody: the node works, and ends, as if
 * nothing had happened, and a warning of the process tells what did.
 */
import type { InspectionEvent } from "xstate";
import { callUser, surfaceOnce } from "../../../base/mishaps.js";
import type { Random } from "../../../base/time/clock.js";
import type { Inspect } from "./options.js";

const guardedInspectors = new WeakMap<Inspect, (event: InspectionEvent) => void>();

/** Returns the same function for the same inspector, by which the nodes that share one find each other. */
export function guardedInspect(inspect: Inspect): (event: InspectionEvent) => void {
  const known = guardedInspectors.get(inspect);
  if (known !== undefined) return known;
  const tell = (event: InspectionEvent): unknown =>
    typeof inspect === "function" ? inspect(event) : inspect.next?.(event);
  const complain = surfaceOnce("a node's inspector fails");
  const guarded = (event: InspectionEvent): void => callUser(tell, event, complain);
  guardedInspectors.set(guarded, guarded);
  // A value such as `true` is no inspector, and no key either.
  if (Object(inspect) === inspect) guardedInspectors.set(inspect, guarded);
  return guarded;
}

/** Whatever it gives, ids and delays are made of numbers from 0 to 1. */
export function guardedRandom(random: Random): Random {
  if (random === Math.random) return random;
  const complain = surfaceOnce("a node's source of randomness fails");
  return () => {
    try {
      const given = random();
      if (given >= 0 && given < 1) return given;
    } catch (thrown) {
      complain(thrown);
    }
    return Math.random();
  };
}
