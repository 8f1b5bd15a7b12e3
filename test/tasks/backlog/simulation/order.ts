/** What the creators of two tasks under one limit of 1 know of their order. */
import type { TaskWish } from "../../../../machines/tasks/requests.js";

export interface Creation {
  readonly wish: TaskWish;
  readonly isTransaction: boolean;
  /** When the request was sent or the row inserted, and when that counted, as numbers of the run's events. */
  readonly began: number;
  readonly counted: number;
  /** The same two moments as dates, in milliseconds. */
  readonly beganMs: number;
  readonly countedMs: number;
}

/** The root knows the database's clock as well as a quick statement shows it. */
const CLOCK_ERROR_MS = 26;

/** Whether `one` must start before `other`. False if that cannot be known. */
export function comesBefore(one: Creation, other: Creation): boolean {
  const key = one.wish.limit?.key;
  if (key === undefined || key !== other.wish.limit?.key) return false;
  const hasDelay = (one.wish.delayMs ?? other.wish.delayMs) !== undefined;
  if (!hasDelay && one.wish.runAtMs === other.wish.runAtMs) return isCreatedFirst(one, other);
  return (
    dueMsOf(one.wish, one.countedMs) + (one.isTransaction ? CLOCK_ERROR_MS : 1) < dueMsOf(other.wish, other.beganMs)
  );
}

/** The table does not show which of two open transactions committed first. */
function isCreatedFirst(one: Creation, other: Creation): boolean {
  return one.counted < (one.isTransaction ? other.began : other.counted);
}

function dueMsOf({ delayMs = 0, runAtMs = 0 }: TaskWish, createdMs: number): number {
  return Math.max(createdMs + delayMs, runAtMs);
}
