/**
 * Lets a long test file run a sample of its cases in `npm test` and in the gate. `TEST_WHOLE=1` runs all of them, as
 * `npm run test:release` does.
 */
import { TEST_SEED } from "./seed.js";

/** For a single case that only repeats another one at greater cost: `it.runIf(IS_WHOLE)`. */
export const IS_WHOLE = process.env["TEST_WHOLE"] === "1";

/** Chooses a number of seeds, rounds or items. */
export function sized<T>(sizes: { readonly sample: T; readonly whole: T }): T {
  return IS_WHOLE ? sizes.whole : sizes.sample;
}

/** Returns `count` of the cases, evenly spread and in their order. Another `TEST_SEED` chooses others. */
export function sample<T>(cases: readonly T[], count: number): readonly T[] {
  if (IS_WHOLE || cases.length <= count) return cases;
  const places = Array.from({ length: count }, (_, index) => Math.floor((index * cases.length) / count));
  const chosen = new Set(places.map((place) => (place + Math.abs(TEST_SEED - 1)) % cases.length));
  return cases.filter((_, place) => chosen.has(place));
}
