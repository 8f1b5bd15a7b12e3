/**
 * The singletons that this thread runs, by path. A successor starts elsewhere when the thread dies or the lease is lost,
 * so then neither a singleton nor a child below it gets time to stop.
 */
import { pathBelow } from "../protocol/path.js";

type SingletonState = "leading" | "deposed";

export const runningSingletons: Map<string, SingletonState> = new Map();

export function isWithinSingleton(path: string): boolean {
  return stateAbove(path) !== undefined;
}

export function isWithinDeposedSingleton(path: string): boolean {
  return stateAbove(path) === "deposed";
}

function stateAbove(path: string): SingletonState | undefined {
  for (const [singleton, state] of runningSingletons) if (pathBelow(singleton, path) !== null) return state;
  return undefined;
}
