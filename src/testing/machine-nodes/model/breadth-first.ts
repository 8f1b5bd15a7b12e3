/** Tries the model's shortest paths first. A path has at most `DEVIATIONS_MAX` deviations, as on real nodes. */
import { DEVIATIONS_MAX } from "../races/race-steps.js";
import type { Move } from "./moves.js";
import type { Visit, Visits } from "./visits.js";

export interface BreadthFirstResult {
  readonly states: number;
  /** The length of the paths that it was trying when it ended. */
  readonly depth: number;
  readonly hasSeenAll: boolean;
}

interface Reached {
  readonly visit: Visit;
  readonly deviations: number;
}

export async function searchBreadthFirst(visits: Visits, stepsMax: number): Promise<BreadthFirstResult> {
  /** The fewest deviations with which each state was reached. */
  const seen = new Map<string, number>();
  const isNew = (visit: Visit, deviations: number): boolean => {
    const key = visits.keyOf(visit);
    if ((seen.get(key) ?? Infinity) <= deviations) return false;
    seen.set(key, deviations);
    return true;
  };
  let depth = 0;
  for (let level: Reached[] = [{ visit: visits.origin, deviations: 0 }]; level.length > 0; depth++) {
    const next: Reached[] = [];
    for (const from of level) {
      for (const move of visits.movesFrom(from.visit)) {
        const deviations = from.deviations + deviationsOf(move);
        if (deviations > DEVIATIONS_MAX) continue;
        if (visits.mustEnd(stepsMax)) return { states: seen.size, depth, hasSeenAll: false };
        const visit = await visits.take(from.visit, move);
        if (visit !== null && isNew(visit, deviations)) next.push({ visit, deviations });
      }
    }
    if (visits.hasCutPath) return { states: seen.size, depth, hasSeenAll: false };
    level = next;
  }
  return { states: seen.size, depth, hasSeenAll: true };
}

function deviationsOf({ isDeviation, overtaken }: Move): number {
  return isDeviation === true || overtaken.length > 0 ? 1 : 0;
}
