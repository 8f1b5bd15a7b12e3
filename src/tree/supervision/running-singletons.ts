/**
 * The singletons that this thread runs. When it dies, their successors start elsewhere, so the watchdog must kill their
 * processes at once, and those of the children below them.
 */
import { pathBelow } from "../protocol/path.js";

export const runningSingletons: Set<string> = new Set();

export function isWithinSingleton(path: string): boolean {
  return Array.from(runningSingletons).some((singleton) => pathBelow(singleton, path) !== null);
}
