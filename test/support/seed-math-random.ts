/**
 * Vitest setup file for tests in virtual time: makes `Math.random`, the default source of ids and jitter, repeatable.
 * Each test gets a sequence that depends only on `TEST_SEED` and its own name, so it behaves the same when run alone.
 */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { beforeEach, expect } from "vitest";
import { seededRandom } from "../../src/testing/world/prng.js";
import { TEST_SEED } from "./seed.js";

function sequenceOf(name: string): () => number {
  return seededRandom(createHash("sha256").update(`${TEST_SEED} ${name}`).digest().readUInt32BE());
}

const file = basename(expect.getState().testPath ?? "");
let next = sequenceOf(file);

Math.random = () => next();

beforeEach(({ task }) => {
  next = sequenceOf(`${file} ${task.fullTestName}`);
});
