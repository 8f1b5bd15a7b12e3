/**
 * The keys in order, in tables that have none: a skip list, of which each key that comes or goes changes three values or so.
 *
 * `order 0` leads from each key to the next one, `order 1` from one in four to the next of those, and so on; "" is before all.
 * How high a key reaches depends on its text alone, so that nothing is to be drawn or remembered.
 */
import { hashOf } from "../pools/choice.js";
import type { Draft } from "../state/draft.js";
import type { Tables } from "../state/log-machine.js";

/** Enough for four to the tenth, a million keys. */
const LEVELS = Array.from({ length: 10 }, (_, level) => `order ${level}`);

/** Keys from `start` on. */
export function* keysFrom(tables: Tables, start: string): Iterable<string> {
  let key = nextOf(tables, 0, wayTo(tables, start)[0] ?? "");
  for (; key !== undefined; key = nextOf(tables, 0, key)) yield key;
}

/** The key must not be there. */
export function addKey(draft: Draft<unknown>, key: string): void {
  const way = wayTo(draft, key);
  for (let level = heightOf(key); level >= 0; level -= 1) {
    const before = way[level] ?? "";
    draft.set(tableOf(level), key, nextOf(draft, level, before));
    draft.set(tableOf(level), before, key);
  }
}

/** The key must be there. */
export function removeKey(draft: Draft<unknown>, key: string): void {
  const way = wayTo(draft, key);
  for (let level = heightOf(key); level >= 0; level -= 1) {
    draft.set(tableOf(level), way[level] ?? "", nextOf(draft, level, key));
    draft.delete(tableOf(level), key);
  }
}

/** The last key before this one, on each level. */
function wayTo(tables: Tables, key: string): readonly string[] {
  const way: string[] = [];
  let before = "";
  for (let level = LEVELS.length - 1; level >= 0; level -= 1) {
    let next = nextOf(tables, level, before);
    for (; next !== undefined && next < key; next = nextOf(tables, level, next)) before = next;
    way[level] = before;
  }
  return way;
}

function nextOf(tables: Tables, level: number, key: string): string | undefined {
  return tables.get(tableOf(level), key) as string | undefined;
}

function tableOf(level: number): string {
  return LEVELS[level] ?? "";
}

/** One key in four reaches the next level. */
function heightOf(key: string): number {
  const hash = hashOf(key);
  let height = 0;
  while (height < LEVELS.length - 1 && ((hash >>> (2 * height)) & 3) === 0) height += 1;
  return height;
}
