/**
 * How much a seed runs. Everything at once costs ten times as much as one service for a short while, so most seeds are small.
 */
export interface Extent {
  /** How long the log alone, and the services, are harmed, milliseconds; 0 for no such run. */
  readonly logFaultsMs: number;
  readonly faultsMs: number;
  readonly candidates: number;
  readonly leaves: number;
  /** Otherwise one, in turn by the seed. */
  readonly hasAllServices: boolean;
}

const LARGE: Extent = { logFaultsMs: 120_000, faultsMs: 60_000, candidates: 3, leaves: 4, hasAllServices: true };
const SMALL: Extent = { logFaultsMs: 0, faultsMs: 20_000, candidates: 2, leaves: 2, hasAllServices: false };
const LOG_ALONE: Extent = { ...SMALL, logFaultsMs: 40_000, faultsMs: 0 };

/** Which of the scenarios a seed runs besides; null for none. The first 300 all run one, later seeds each fifth. */
export function scenarioOf(seed: number): number | null {
  if (seed <= 300) return seed;
  return seed % 5 === 0 ? seed / 5 : null;
}

/** Large are the first 300, in which known bugs are hunted, and each hundredth. */
export function extentOf(seed: number): Extent {
  if (seed <= 300 || seed % 100 === 0) return LARGE;
  return seed % 3 === 0 ? LOG_ALONE : SMALL;
}
