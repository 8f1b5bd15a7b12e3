/** Who holds a lock and who waits for it, since when, and for whom. */
import type { Facts } from "../state/log-machine.js";
import type { Book, Place } from "./book.js";
import type { LockAnswer, LockDescription, LockRequest } from "./requests.js";

/** An answer must stay small, however many readers there are. */
const SHOWN_MAX = 100;

export function describeLock(book: Book, name: string, { leaseMsOf }: Facts): LockDescription {
  return {
    name,
    holders: first(book.holders(name), SHOWN_MAX).map((holder) => ({
      ...holder,
      leaseMs: leaseMsOf?.(holder.lease) ?? 0,
    })),
    held: book.size(`held ${name}`),
    queue: first(book.queue(name), SHOWN_MAX).map((place) => ({ ...place, blocker: blockerOf(book, place) })),
    waiting: book.size(`queue ${name}`),
  };
}

/** Of several locks that it wants, the one described may be free. */
function blockerOf(book: Book, place: Place) {
  return book.firstBlocker(place, book.waiter(place)?.locks ?? []);
}

type List = Extract<LockRequest, { readonly type: "lock.list" }>;

export function listLocks(book: Book, { prefix, limit, by }: List): LockAnswer {
  const isUsed = (name: string) => [...book.holders(name), ...book.queue(name)].some(({ caller }) => caller === by);
  const names = Array.from(book.entries("locks"), ([name]) => name)
    .filter((name) => name.startsWith(prefix) && (by === undefined || isUsed(name)))
    .toSorted((one, other) => book.size(`queue ${other}`) - book.size(`queue ${one}`));
  return { type: "lock.listed", names: names.slice(0, limit), total: names.length };
}

function first<Item>(items: Iterable<Item>, count: number): readonly Item[] {
  const found: Item[] = [];
  for (const item of items) {
    if (found.length === count) break;
    found.push(item);
  }
  return found;
}
