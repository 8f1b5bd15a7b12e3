/**
 * Accounts for the events, the orders' workflow runs and the lock of the application's chaos run. Each violation begins
 * with its kind:
 *
 * - lost: acknowledged or committed work is missing, or a stored run has not completed. Other work may be missing.
 * - doubled: an event, a message or a step's write was applied twice, or a fencing token was given twice.
 * - uncommitted: the event of a transaction that did not commit was applied.
 * - result: a stored result is not that of the one execution that counts, or not the one that its caller received.
 * - holders: the lock had two holders at a time, or a later grant had a lower token.
 */
import { isDeepStrictEqual } from "node:util";
import { checkHolders } from "../agreement/check.js";
import { type AppRecord, idsOf, type Outcome, recordsOf, STEPS, type Stored } from "./records.js";

export function checkAccounts(records: readonly AppRecord[], stored: Stored): string[] {
  return [
    ...checkEvents(records, stored),
    ...checkTransactions(records, stored),
    ...checkRuns(records, stored),
    ...checkReceived(records, stored.runs),
    ...checkLock(records),
  ];
}

function checkEvents(records: readonly AppRecord[], { events, notes }: Stored): string[] {
  return [
    ...missing(idsOf(records, "acknowledged", "event"), events).map((id) => `lost: event ${id}`),
    ...repeated(events).map((id) => `doubled: event ${id}`),
    ...missing(events, notes).map((id) => `lost: the message of event ${id}`),
    ...[...repeated(notes), ...missing(notes, events)].map((id) => `doubled: the message of event ${id}`),
  ];
}

function checkTransactions(records: readonly AppRecord[], { committed, events }: Stored): string[] {
  const begun = recordsOf(records, "begun").map(({ id }) => id);
  const uncommitted = missing(begun, committed);
  return [
    ...missing(committed, events).map((id) => `lost: the event of transaction ${id}`),
    ...uncommitted.filter((id) => events.includes(id)).map((id) => `uncommitted: the event of transaction ${id}`),
  ];
}

/** An executor may run several times, but the write and the result of exactly one execution count. */
function checkRuns(records: readonly AppRecord[], { runs, effects }: Stored): string[] {
  const executed = groupBy(recordsOf(records, "executed"), ({ id, step }) => `${id}/${step}`);
  const written = groupBy(effects ?? [], ({ run, step }) => `${run}/${step}`);
  const checkStep = (name: string, result: unknown): string[] => {
    const rows = written.get(name) ?? [];
    if (effects !== null && rows.length !== 1)
      return [`${rows.length === 0 ? "lost" : "doubled"}: the write of step ${name}`];
    const hasRun = executed.get(name)?.some(({ execution }) => execution === result) === true;
    return hasRun && rows.every(({ execution }) => execution === result)
      ? []
      : [`result: step ${name} has ${String(result)}`];
  };
  const check = ([id, { state, value }]: readonly [string, Outcome]): string[] =>
    state === "completed"
      ? STEPS.flatMap((step) => checkStep(`${id}/${step}`, (value as Record<string, unknown>)[step]))
      : [`lost: run ${id} is ${state}`];
  const ids = [...idsOf(records, "acknowledged", "run"), ...recordsOf(records, "executed").map(({ id }) => id)];
  return [...missing(ids, Object.keys(runs)).map((id) => `lost: run ${id}`), ...Object.entries(runs).flatMap(check)];
}

function checkReceived(records: readonly AppRecord[], outcomes: Readonly<Record<string, Outcome>>): string[] {
  return recordsOf(records, "result")
    .filter(({ id, value }) => id in outcomes && !isDeepStrictEqual(value, outcomes[id]?.value))
    .map(({ id, value }) => `result: the caller of ${id} received ${JSON.stringify(value)}, which is not stored`);
}

function checkLock(records: readonly AppRecord[]): string[] {
  const grants = recordsOf(records, "granted");
  const falling = grants.filter(({ token, calledMs }) =>
    grants.some((earlier) => earlier.atMs < calledMs && earlier.token > token),
  );
  return [
    ...repeated(grants.map(({ token }) => token)).map((token) => `doubled: the lock's token ${token}`),
    ...falling.map(({ token }) => `holders: the token ${token} was granted after a higher one`),
    ...checkHolders(recordsOf(records, "holding"), "the lock").map((text) => `holders: ${text}`),
  ];
}

export function missing(wanted: readonly string[], present: readonly string[]): string[] {
  const known = new Set(present);
  return [...new Set(wanted)].filter((each) => !known.has(each));
}

export function repeated<Value>(values: readonly Value[]): Value[] {
  return [...groupBy(values, (value) => value)].flatMap(([value, group]) => (group.length > 1 ? [value] : []));
}

/** Node 20 lacks `Map.groupBy`. */
export function groupBy<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}
