/**
 * The rules of the application's chaos run. Each violation begins with the name of its rule:
 *
 * - lost: acknowledged or committed work is missing, or stored work has not completed. Other work may be missing.
 * - doubled: an event, a message or a step's write was applied twice, a fencing token was given twice, or a task ran
 *   again after it had completed.
 * - uncommitted: the work of a transaction that did not commit exists or has run.
 * - result: a stored result is not that of the one execution that counts, or not the one that its caller received.
 * - holders: the lock had two holders at a time, or a later grant had a lower token.
 * - failed: a replica met an error that no fault explains.
 * - empty: one kind of work never happened, so the run proves nothing about it.
 */
import { isDeepStrictEqual } from "node:util";
import { checkHolders } from "../agreement/check.js";
import { type AppRecord, type Effect, idsOf, type Outcome, recordsOf, STEPS, type Stored, WORK } from "./records.js";

export function checkApp(records: readonly AppRecord[], stored: Stored, effects: readonly Effect[]): string[] {
  return [
    ...recordsOf(records, "failed").map(({ process, what }) => `failed: ${process}: ${what}`),
    ...checkEvents(records, stored),
    ...checkTasks(records, stored.tasks),
    ...checkTransactions(records, stored),
    ...checkBacklog(records, stored.backlog),
    ...checkRuns(records, stored.runs, effects),
    ...checkReceived(records, { ...stored.tasks, ...stored.runs }),
    ...checkLock(records),
    ...WORK.filter((work) => idsOf(records, "acknowledged", work).length === 0).map((work) => `empty: no ${work}`),
    ...(recordsOf(records, "holding").length === 0 ? ["empty: no holder of the lock"] : []),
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

/** A handler may run several times, but only the run with the latest token may complete the task. */
function checkTasks(records: readonly AppRecord[], tasks: Stored["tasks"]): string[] {
  const handled = groupBy(recordsOf(records, "handled"), ({ id }) => id);
  const received = new Map(recordsOf(records, "result").map(({ id, value }) => [id, value as number]));
  const check = ([id, { state, value }]: readonly [string, Outcome]): string[] => {
    const tokens = (handled.get(id) ?? []).map(({ token }) => token);
    if (state !== "completed") return [`lost: task ${id} is ${state}`];
    if (repeated(tokens).length > 0) return [`doubled: task ${id} ran with the tokens ${tokens.join()}`];
    if (tokens.some((token) => token > (received.get(id) ?? (value as number))))
      return [`doubled: task ${id} ran again after it had completed; tokens: ${tokens.join()}`];
    return value === Math.max(...tokens) ? [] : [`result: task ${id} has ${String(value)}; tokens: ${tokens.join()}`];
  };
  const ids = [...idsOf(records, "acknowledged", "task"), ...handled.keys()];
  return [...missing(ids, Object.keys(tasks)).map((id) => `lost: task ${id}`), ...Object.entries(tasks).flatMap(check)];
}

function checkTransactions(records: readonly AppRecord[], { committed, tasks, events }: Stored): string[] {
  const begun = recordsOf(records, "begun").map(({ id }) => id);
  const uncommitted = missing(begun, committed);
  const existing = new Set([...Object.keys(tasks), ...recordsOf(records, "handled").map(({ id }) => id)]);
  return [
    ...missing(committed, Object.keys(tasks)).map((id) => `lost: the task of transaction ${id}`),
    ...uncommitted.filter((id) => existing.has(id)).map((id) => `uncommitted: the task of transaction ${id}`),
    ...missing(committed, events).map((id) => `lost: the event of transaction ${id}`),
    ...uncommitted.filter((id) => events.includes(id)).map((id) => `uncommitted: the event of transaction ${id}`),
    ...(committed.length === 0 ? ["empty: no commit"] : []),
    ...(uncommitted.length === 0 ? ["empty: no rollback"] : []),
  ];
}

/** A row that stays after its task has completed would be admitted again. */
function checkBacklog(records: readonly AppRecord[], { counted, rows }: Stored["backlog"]): string[] {
  return [
    ...(counted + rows > 0 ? [`lost: the backlog still has ${rows} rows, and the root counts ${counted}`] : []),
    ...(recordsOf(records, "backlog").some(({ count }) => count > 0) ? [] : ["empty: no task in the backlog"]),
  ];
}

/** An executor may run several times, but the write and the result of exactly one execution count. */
function checkRuns(records: readonly AppRecord[], runs: Stored["runs"], effects: readonly Effect[]): string[] {
  const executed = groupBy(recordsOf(records, "executed"), ({ id, step }) => `${id}/${step}`);
  const written = groupBy(effects, ({ run, step }) => `${run}/${step}`);
  const checkStep = (name: string, result: unknown): string[] => {
    const rows = written.get(name) ?? [];
    if (rows.length !== 1) return [`${rows.length === 0 ? "lost" : "doubled"}: the write of step ${name}`];
    const hasRun = executed.get(name)?.some(({ execution }) => execution === result) === true;
    return hasRun && rows[0]?.execution === result ? [] : [`result: step ${name} has ${String(result)}`];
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

function missing(wanted: readonly string[], present: readonly string[]): string[] {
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
