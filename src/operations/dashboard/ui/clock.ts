/** The present time by the clock of the dashboard's server. With a browser's wrong clock, every age on the page would be wrong. */
import { signal } from "@preact/signals";

/** The header `Date` has whole seconds, and may have been in flight for a while. */
const TOLERANCE_MS = 5_000;

const leadMs = signal(0);

export function nowMs(): number {
  return Date.now() + leadMs.value;
}

export function takeServerTime({ headers }: Response): void {
  const errorMs = Date.parse(headers.get("date") ?? "") - (Date.now() + leadMs.peek());
  if (!(Math.abs(errorMs) > TOLERANCE_MS)) return;
  const measuredMs = leadMs.peek() + errorMs;
  leadMs.value = Math.abs(measuredMs) > TOLERANCE_MS ? measuredMs : 0;
}
