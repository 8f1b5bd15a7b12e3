/**
 * Matches a stored `after` with the one that has replaced it, where a state has lost one numeric key and gained one.
 *
 * The timer fires at the later of the two deadlines, so nothing happens earlier than either machine would do it. It is
 * stored with its first key and time, so a rollback undoes the change.
 *
 * A snapshot has only the keys, so `{ 1: remind, 2: expire }` to `{ 2: remind, 3: expire }` also looks like one change,
 * from 1 to 3. Where that reading could lose a transition or take it early, the snapshot needs a migration.
 */
import type { AnyStateNode } from "xstate";
import { boundedDelayMs, type LiveTimer } from "./durable-timers.js";
import type { Stored } from "./stored-snapshot.js";

export interface ChangedDelay {
  /** The id of the state. */
  readonly state: string;
  /** The key in the snapshot. */
  readonly from: string;
  /** The key in the machine. */
  readonly to: string;
  readonly hasFired: boolean;
}

const AFTER_PREFIX = "xstate.after.";

/** Returns the change of an active state, if it has exactly one. */
export function changedDelayOf(node: AnyStateNode, { timers = [], settled = [] }: Stored): ChangedDelay | undefined {
  if (node.after.length === 0) return undefined;
  const declared = new Set(node.after.map(({ delay }) => String(delay)));
  const pending = timers.flatMap((timer) => (timer.state === node.id ? [timer.after] : []));
  const stored = [...pending, ...firedKeys(node, settled)];
  const from = onlyNumeric(stored.filter((key) => !declared.has(key)));
  const to = onlyNumeric([...declared].filter((key) => !stored.includes(key)));
  if (from === undefined || to === undefined) return undefined;
  const change = { state: node.id, from, to, hasFired: !pending.includes(from) };
  return isAmbiguous(node, change, pending) ? undefined : change;
}

function isAmbiguous(node: AnyStateNode, { from, to, hasFired }: ChangedDelay, pending: readonly string[]): boolean {
  // An exit cannot have fired in an active state. Nor can it be the first of several shifted delays.
  if (alwaysExits(node, to)) return hasFired;
  if (!hasFired) return delaysBetween(node, to, from).length > 0;
  const passed = delaysBetween(node, from, to).find(({ delay }) => pending.includes(String(delay)));
  return passed !== undefined && !alwaysExits(node, String(passed.delay));
}

/**
 * Whether a postponed timer must be stored under its new key, because a timer that it has passed has fired. The former
 * machine may have this timer's transition under the fired key, and would never take it after a rollback.
 */
export function isOvertaken(node: AnyStateNode, from: string, to: string, live: readonly LiveTimer[]): boolean {
  if (transitionsOf(node, to).every(({ target }) => target === undefined)) return false;
  return delaysBetween(node, from, to).some(({ eventType }) => !live.some(({ id }) => id === eventType));
}

function delaysBetween({ after }: AnyStateNode, low: string, high: string): AnyStateNode["after"] {
  return after.filter(({ delay }) => Number(low) < Number(delay) && Number(delay) < Number(high));
}

function transitionsOf({ after }: AnyStateNode, key: string): AnyStateNode["after"] {
  return after.filter(({ delay }) => String(delay) === key);
}

function alwaysExits(node: AnyStateNode, key: string): boolean {
  const transitions = transitionsOf(node, key);
  const isOutside = ({ path }: AnyStateNode): boolean => node.path.some((part, depth) => path[depth] !== part);
  const isUnconditional = transitions.some(({ guard }) => guard === undefined);
  return isUnconditional && transitions.every(({ target = [] }) => target.some(isOutside));
}

/** How much later than its stored time the timer fires. */
export function postponementMs({ from, to }: ChangedDelay): number {
  return Math.max(0, boundedDelayMs(Number(to)) - boundedDelayMs(Number(from)));
}

function firedKeys({ id }: AnyStateNode, settled: readonly string[]): string[] {
  const suffix = `.${id}`;
  return settled
    .filter((type) => type.startsWith(AFTER_PREFIX) && type.endsWith(suffix))
    .map((type) => type.slice(AFTER_PREFIX.length, -suffix.length));
}

function onlyNumeric(keys: readonly string[]): string | undefined {
  const numeric = new Set(keys.filter((key) => !Number.isNaN(Number(key))));
  return numeric.size === 1 ? [...numeric][0] : undefined;
}
