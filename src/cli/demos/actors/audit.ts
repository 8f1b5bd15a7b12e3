/** Compares the orders' stored journals with the events that the client saw acknowledged. */
import { TIMERS } from "./order.js";

export interface OrderRecord {
  /** The journal entries of the acknowledged events. */
  readonly acknowledged: readonly string[];
  readonly journal: readonly string[];
}

export interface Audit {
  readonly orders: number;
  /** Events that were acknowledged. */
  readonly events: number;
  readonly timersFired: number;
  /** Acknowledged events and due timers that are not in their order's journal. */
  readonly lost: number;
  /** Journal entries beyond those: repeats, or events that nobody sent. */
  readonly doubled: number;
}

export function audit(records: readonly OrderRecord[]): Audit {
  const totals = { orders: records.length, events: 0, timersFired: 0, lost: 0, doubled: 0 };
  for (const { acknowledged, journal } of records) {
    const missing = new Set([...acknowledged, ...TIMERS]);
    for (const entry of journal) if (!missing.delete(entry)) totals.doubled++;
    totals.events += acknowledged.length;
    totals.timersFired += journal.filter((entry) => TIMERS.includes(entry)).length;
    totals.lost += missing.size;
  }
  return totals;
}
