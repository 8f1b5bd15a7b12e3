/** The lists that a `lists` program goes through. A _job_ is one entry: an id with particular `args`. */
import type { Dice } from "../../fleet/dice.js";
import { wholeBetween } from "../ranges.js";

export interface Entry {
  readonly id: string;
  readonly args: { readonly job: number };
}

export interface ListChange {
  readonly kind: "remove" | "replace" | "append" | "prepend" | "reverse";
  /** It concerns one in so many entries, or adds as many. */
  readonly oneIn: number;
  /** The wait since the former list. Iterations take no time, so only they can end between two starts of a long list. */
  readonly after: { readonly iterations: number } | { readonly ms: number };
}

/** `delayMs` is the network's, so that a wait ends while children connect. */
export function drawListChange(dice: Dice, delayMs: number): ListChange {
  return {
    kind: dice.pick(["remove", "replace", "append", "prepend", "reverse"]),
    oneIn: wholeBetween(dice, 2, 10),
    after: dice.chance(0.75) ? { iterations: wholeBetween(dice, 1, 6) } : { ms: wholeBetween(dice, 1, 4 * delayMs) },
  };
}

/** Returns the first list, and the list after each change. No job returns once it has left. */
export function listsOf(size: number, changes: readonly ListChange[]): (readonly Entry[])[] {
  let jobs = 0;
  const newEntry = (id = `job-${jobs}`): Entry => ({ id, args: { job: jobs++ } });
  let list = Array.from({ length: size }, () => newEntry());
  const lists = [list];
  for (const change of changes) {
    list = changed(list, change, newEntry);
    lists.push(list);
  }
  return lists;
}

function changed(list: readonly Entry[], { kind, oneIn }: ListChange, newEntry: (id?: string) => Entry): Entry[] {
  const isChosen = (index: number): boolean => index % oneIn === 1;
  const added = (): Entry[] => Array.from({ length: Math.ceil(list.length / oneIn) }, () => newEntry());
  switch (kind) {
    case "remove":
      return list.filter((_, index) => !isChosen(index));
    case "replace":
      return list.map((entry, index) => (isChosen(index) ? newEntry(entry.id) : entry));
    case "append":
      return [...list, ...added()];
    case "prepend":
      return [...added(), ...list];
    default:
      return list.toReversed();
  }
}
