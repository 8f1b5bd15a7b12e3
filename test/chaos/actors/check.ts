/**
 * The rules of the actors' chaos run, checked against the final state of each account and of the actors behind it.
 *
 * - Nothing is applied twice, and events are applied in order. Only an event that the database lost may come later.
 * - An event may be missing only if a failover lost it, and the gateway did not repeat it afterwards.
 * - Nothing is half applied: an event's note, timer and posts exist if and only if the account has the event.
 * - A watcher ends at the account's final state, and sees an event disappear only if the database lost it.
 */
import { numbersOf, type Sequence } from "./sequence.js";

/** One event in so many sets a timer. */
export const EVENTS_PER_TIMER = 4;

/** What one failover did to the events of one account. */
export interface Loss {
  /** The events that the old primary had stored, and the promoted replica had not. */
  readonly lost: readonly number[];
  /** The events that the gateway then sent again under their idempotency keys. */
  readonly repeated: readonly number[];
}

export interface AccountHistory {
  readonly id: string;
  /** The gateway has sent the events from 1 to this number. */
  readonly sent: number;
  /** In the order of the failovers. */
  readonly losses: readonly Loss[];
  readonly events: Sequence;
  /** What the account's ledger has received. */
  readonly notes: Sequence;
  /** `sum` adds up the numbers of the events whose timers have fired. */
  readonly timers: { readonly fired: number; readonly sum: number; readonly pending: number };
  /** The account has sent the posts from 1 to `sent`. */
  readonly posts: { readonly sent: number; readonly hub: Sequence; readonly archive: Sequence };
  /** The watcher's last view, and the events that one view had and the next lacked. Null without a watcher. */
  readonly watcher: { readonly events: Sequence; readonly vanished: readonly number[] } | null;
}

export interface Violation {
  readonly rule: "doubled" | "reordered" | "lost" | "halfApplied" | "watcher";
  readonly text: string;
}

export function checkAccount(history: AccountHistory): readonly Violation[] {
  const { id, events, notes, posts } = history;
  const applied = numbersOf(events);
  const posted = numbersOf([[1, posts.sent]]);
  return [
    ...checkEvents(history, applied),
    ...checkMessages("notes in the ledger", applied, numbersOf(notes)),
    ...checkMessages("posts in the hub", posted, numbersOf(posts.hub)),
    ...checkMessages("posts in the archive", numbersOf(posts.hub), numbersOf(posts.archive)),
    ...checkTimers(history, applied),
    ...checkWatcher(history, applied),
  ].map(({ rule, text }) => ({ rule, text: `${id}: ${text}` }));
}

function checkEvents({ sent, losses }: AccountHistory, applied: readonly number[]): readonly Violation[] {
  const neverLost = [...new Set(without(applied, everLost(losses)))];
  const late = neverLost.filter((n, place) => n < (neverLost[place - 1] ?? 0));
  const missing = without(numbersOf([[1, sent]]), [...applied, ...lostForGood(losses)]);
  return [
    ...violation("doubled", "events applied twice", duplicatesIn(applied)),
    ...violation("reordered", "events applied after a later one", late),
    ...violation("lost", "events missing that the database did not lose, or that were repeated", missing),
  ];
}

function checkMessages(what: string, sent: readonly number[], received: readonly number[]): readonly Violation[] {
  const violations = [
    ...violation("doubled", `${what} applied twice`, duplicatesIn(received)),
    ...violation("halfApplied", `${what} missing`, without(sent, received)),
    ...violation("halfApplied", `${what} that their sender has no record of`, without(received, sent)),
  ];
  if (violations.length > 0) return violations;
  const misplaced = [...new Set(sent)].filter((n, place) => n !== received[place]);
  return violation("reordered", `${what} out of order`, misplaced);
}

function checkTimers({ timers }: AccountHistory, applied: readonly number[]): readonly Violation[] {
  const set = applied.filter((n) => n % EVENTS_PER_TIMER === 0);
  const sum = set.reduce((total, n) => total + n, 0);
  if (timers.fired === set.length && timers.sum === sum && timers.pending === 0) return [];
  const text = `${set.length} timers with the sum ${sum} were set, ${timers.fired} with the sum ${timers.sum} fired, and ${timers.pending} are pending`;
  return [{ rule: timers.fired < set.length ? "halfApplied" : "doubled", text }];
}

function checkWatcher({ watcher, losses }: AccountHistory, applied: readonly number[]): readonly Violation[] {
  if (watcher === null) return [];
  const seen = numbersOf(watcher.events);
  return [
    ...violation(
      "watcher",
      "events that vanished from the watcher's view",
      without(watcher.vanished, everLost(losses)),
    ),
    ...violation("watcher", "events that the watcher has not seen", without(applied, seen)),
    ...violation("watcher", "events that only the watcher still shows", without(seen, applied)),
  ];
}

function everLost(losses: readonly Loss[]): readonly number[] {
  return losses.flatMap(({ lost }) => lost);
}

/** The events that were not repeated after the last failover that lost them. */
function lostForGood(losses: readonly Loss[]): readonly number[] {
  return losses.reduce<readonly number[]>((gone, { lost, repeated }) => without([...gone, ...lost], repeated), []);
}

export function without(numbers: readonly number[], others: readonly number[]): number[] {
  const excluded = new Set(others);
  return numbers.filter((n) => !excluded.has(n));
}

function duplicatesIn(numbers: readonly number[]): number[] {
  return numbers.toSorted((a, b) => a - b).filter((n, place, sorted) => n === sorted[place - 1]);
}

function violation(rule: Violation["rule"], what: string, numbers: readonly number[]): readonly Violation[] {
  if (numbers.length === 0) return [];
  const more = numbers.length > 10 ? ` and ${numbers.length - 10} more` : "";
  return [{ rule, text: `${what}: ${numbers.slice(0, 10).join(", ")}${more}` }];
}
