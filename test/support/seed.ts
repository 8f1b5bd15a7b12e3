/**
 * Vitest setup file: gives fast-check one fixed seed, so that a commit that passes once passes every time.
 * `TEST_SEED` selects another seed, and `npm run test:random` tries fresh ones.
 */
import * as fc from "fast-check";

const DEFAULT_SEED = 1;

function seedOf(given: string | undefined): number {
  if (given === undefined || given === "") return DEFAULT_SEED;
  if (/^-?\d{1,10}$/.test(given)) return Number(given);
  throw new Error(`TEST_SEED is ${JSON.stringify(given)}, but must be an integer of at most ten digits`);
}

export const TEST_SEED = seedOf(process.env["TEST_SEED"]);

fc.configureGlobal({ seed: TEST_SEED });
