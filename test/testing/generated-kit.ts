/** What the tests of `testNode` share. */
import { createNode } from "../../src/index.js";
import type { Here } from "../../src/testing/index.js";

export const RACES = { subtree: true, races: true, maxSteps: 150 };

export const tree = (options: object) => (here: Here) => createNode({ path: "top", ...options, ...here });

/** The message of a test that fails, and an empty string for one that passes. */
export const failureOf = (test: Promise<unknown>): Promise<string> =>
  test.then(
    () => "",
    (error: Error) => error.message,
  );
