/** Samples the paths of `nodePaths` for tests that expect the same of each path. */
import type { NodeTestPath } from "../../src/testing/index.js";
import { IS_WHOLE } from "./sample.js";

/** Returns paths that together take every step. It prefers the longest, which repeat their setbacks. */
export function samplePaths(paths: readonly NodeTestPath[]): readonly NodeTestPath[] {
  if (IS_WHOLE) return paths;
  const untaken = new Set(paths.flatMap(stepsOf));
  const chosen: NodeTestPath[] = [];
  for (const path of paths.toSorted((one, other) => stepsOf(other).length - stepsOf(one).length)) {
    if (stepsOf(path).some((step) => untaken.has(step))) chosen.push(path);
    for (const step of stepsOf(path)) untaken.delete(step);
  }
  return chosen;
}

function stepsOf({ description }: NodeTestPath): string[] {
  return description.split(", ");
}
