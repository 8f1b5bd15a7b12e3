/**
 * How much a seed runs. Everything at once costs ten times as much as one service for a short while, so most seeds are small.
 */
export interface Extent {
  /** How long the log alone, and the services, are harmed, milliseconds. */
  readonly logFaultsMs: number;
  readonly faultsMs: number;
  readonly candidates: number;
  readonly leaves: number;
  /** Otherwise one, in turn by the seed. */
  readonly hasAllServices: boolean;
}

const LARGE: Extent = { logFaultsMs: 120_000, faultsMs: 60_000, candidates: 3, leaves: 4, hasAllServices: true };
const SMALL: Extent = { logFaultsMs: 30_000, faultsMs: 25_000, candidates: 2, leaves: 2, hasAllServices: false };

/** Large are the first 300, in which known bugs are hunted, and each hundredth. */
export function extentOf(seed: number): Extent {
  return seed <= 300 || seed % 100 === 0 ? LARGE : SMALL;
}
