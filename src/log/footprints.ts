/** Lets the owner of a log backend see how much memory the state of its open logs takes. */
import type { Footprint } from "../../machines/log/footprint.js";
import type { Log } from "./log.js";

const measured = new WeakMap<Log, Set<Footprint>>();

/** Returns a set that always has the footprints of the open logs. Call it before a log is opened. */
export function measure(log: Log): ReadonlySet<Footprint> {
  const footprints = new Set<Footprint>();
  measured.set(log, footprints);
  return footprints;
}

/** Undefined unless `measure` was called. */
export function footprintsOf(log: Log): Set<Footprint> | undefined {
  return measured.get(log);
}
