import { entryPointsOf, importAll, type Release } from "./entry-points.js";

/** Imports a built checkout, and then turns stack traces off, because stored errors would name this machine's folders. */
export async function importWithoutStacks(checkout: string): Promise<Release> {
  // In this order: without stack traces, tsx on Node 20 does not find the named exports of a CommonJS package.
  const release = await importAll(entryPointsOf(checkout));
  Error.stackTraceLimit = 0;
  return release;
}
