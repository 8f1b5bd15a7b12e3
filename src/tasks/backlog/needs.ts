/** The rows of the backlog that clients' requests wait for, and how several requests share one read. */
import type { LoadedRows, Lookup } from "../../../machines/tasks/backlog/contract.js";

export interface Need {
  /** What the request needed when it arrived. */
  readonly first: Lookup;
  /** Returns what it needs now. */
  lookUp(): Lookup | null;
  use(loaded: LoadedRows): void;
}

/** How many ids and keys one read looks for, unless a single request has more. */
const NAMES_MAX = 200;

/** A request that reads whole pages or lanes goes alone. */
export function shareOf({ first: { ids, keys, pages, heads } }: Need): number {
  return pages.size + heads.length > 0 ? 1 : Math.max(1, ids.length + keys.length) / NAMES_MAX;
}

export function mergedLookup(needs: readonly Need[]): Pick<Lookup, "ids" | "keys" | "pages" | "heads"> {
  const lookups = needs.flatMap((need) => need.lookUp() ?? []);
  const heads = new Map(lookups.flatMap((each) => each.heads).map((read) => [read.lane, read]));
  return {
    ids: lookups.flatMap(({ ids }) => ids),
    keys: lookups.flatMap(({ keys }) => keys),
    pages: new Map(lookups.flatMap(({ pages }) => [...pages])),
    heads: [...heads.values()],
  };
}
