/** The _plan_ is the document that travels down the tree. It names every listed child, at any depth. */
import { parentPath } from "../../../src/tree/protocol/path.js";
import { isWithin } from "../fleet/plan.js";

/** The version of each listed child, by its path. A child gets its version in its `args`. */
export type Plan = Readonly<Record<string, number>>;

export const ROOT = "hq";

/** The paths and versions of the children that the machine at `parent` lists. */
export function listedBy(plan: Plan | undefined, parent: string): [path: string, version: number][] {
  return Object.entries(plan ?? {}).filter(([path]) => parentPath(path) === parent);
}

/** The part of a plan that concerns the nodes below `top`. */
export function planBelow(plan: Plan, top: string): Plan {
  return Object.fromEntries(Object.entries(plan).filter(([path]) => path !== top && isWithin(path, top)));
}
