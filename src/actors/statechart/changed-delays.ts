/**
 * Matches a stored `after` with the one that has replaced it, where a state has lost one numeric key and gained one.
 *
 * The timer fires at the later of the two deadlines, so nothing happens earlier than either machine would do it. It is
 * stored with its first key and time, so a rollback undoes the change.
 */
import type { AnyStateNode } from "xstate";
import { boundedDelayMs } from "./durable-timers.js";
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
  return { state: node.id, from, to, hasFired: !pending.includes(from) };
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
