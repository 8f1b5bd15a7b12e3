/** Long lists are read as counts and one window. */
import { ignoring } from "../../base/mishaps.js";
import type { Checked, WINDOW } from "./params.js";

export interface Window<Item> {
  readonly items: readonly Item[];
  readonly offset: number;
  readonly limit: number;
  readonly hasMore: boolean;
  /** Of the whole list; null where it is not counted. */
  readonly total: number | null;
  /** Only a part of the list was read, and `total` counts that part. */
  readonly isCut?: boolean;
}

export type Range = Checked<typeof WINDOW>;

export function windowOf<Item>(all: readonly Item[], { offset, limit }: Range): Window<Item> {
  return {
    items: all.slice(offset, offset + limit),
    offset,
    limit,
    hasMore: all.length > offset + limit,
    total: all.length,
  };
}

/** Of a list that stays where it is. */
export async function readWindow<Item>(
  { offset, limit }: Range,
  read: (range: Range) => Promise<readonly Item[]>,
): Promise<Window<Item>> {
  const items = await read({ offset, limit: limit + 1 });
  return { items: items.slice(0, limit), offset, limit, hasMore: items.length > limit, total: null };
}

export function mapped<Item, Shown>(window: Window<Item>, show: (item: Item) => Shown): Window<Shown> {
  return { ...window, items: window.items.map(show) };
}

/** Asks about each item, and leaves out those that have gone since they were listed. */
export async function described<Item, Shown>(
  window: Window<Item>,
  describe: (item: Item) => Promise<Shown>,
): Promise<Window<Shown>> {
  const items = await Promise.all(window.items.map((item) => describe(item).catch(ignoring("REQUEST_REFUSED"))));
  return { ...window, items: items.filter((item) => item !== null) };
}

/** How often each of the states occurs. */
export function tally<State extends string>(
  states: readonly State[],
  found: readonly State[],
): Readonly<Record<State, number>> {
  const counts = Object.fromEntries(states.map((state) => [state, 0])) as Record<State, number>;
  for (const state of found) counts[state] += 1;
  return counts;
}
