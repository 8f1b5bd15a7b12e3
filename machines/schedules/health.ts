/** Sums up all schedules for metrics and for `doctor`. */
import { formatTime } from "../workflows/times.js";
import { hasDispatcher, noDispatcher } from "./dispatchers.js";
import type { SchedulesHealth, TickRecord, Timetable } from "./requests.js";
import type { ScheduleTables, SpecRow, StateRow } from "./tables.js";

const EXAMPLES_MAX = 5;
/** How long a dropped tick still counts after the next tick has started. */
const DROP_SHOWN_MS = 86_400_000;

interface Tally {
  count: number;
  readonly examples: { readonly name: string; readonly reason: string }[];
}

export function healthOf(tables: ScheduleTables, timetable: Timetable): SchedulesHealth {
  const health = { total: 0, paused: 0, longestDelayMs: 0, blocked: tally(), dropping: tally(), ambiguous: tally() };
  for (const [name, row] of tables.entries("specs")) {
    if (tables.isTooNew(name)) continue;
    const [spec, state] = [row as SpecRow, tables.state(name)];
    health.total += 1;
    if (spec.isUnlisted === true) continue;
    add(health.ambiguous, name, timetable.warnings(spec.timing).join("; "));
    if (state.isPaused) {
      health.paused += 1;
      continue;
    }
    health.longestDelayMs = Math.max(health.longestDelayMs, delayOf(tables, state));
    add(health.blocked, name, whyBlocked(tables, spec, state));
    add(health.dropping, name, latestDrop(state, tables.nowMs));
  }
  return health;
}

/** Says why a tick was dropped. Returns "" for any other tick. */
export function describeDrop({ outcome, atMs }: TickRecord): string {
  if (outcome === "overlapped")
    return `the tick of ${formatTime(atMs)} was dropped, because the previous task or run has not ended (overlap: "skip")`;
  return outcome === "missed"
    ? `ticks from ${formatTime(atMs)} on were dropped, because they were over graceMs late`
    : "";
}

/** A tick that waits under `overlap: "queue"` has no failures, and counts only once it is late. */
export function whyBlocked(tables: ScheduleTables, { target, graceMs, isUnlisted }: SpecRow, state: StateRow): string {
  const { retry, nextMs, isPaused } = state;
  if (isPaused || isUnlisted === true) return "";
  if (target.kind === "workflow" && nextMs !== null && !hasDispatcher(tables, target.group))
    return noDispatcher(target.group);
  return retry !== null && (retry.failures > 0 || delayOf(tables, state) > graceMs) ? retry.problem : "";
}

function delayOf({ nowMs }: ScheduleTables, { nextMs }: StateRow): number {
  return nowMs - (nextMs ?? nowMs);
}

function latestDrop({ recent }: StateRow, nowMs: number): string {
  const place = recent.findIndex(({ outcome }) => outcome === "overlapped" || outcome === "missed");
  const [drop, next] = [recent[place], recent[place - 1]];
  return drop === undefined || nowMs - (next?.atMs ?? nowMs) > DROP_SHOWN_MS ? "" : describeDrop(drop);
}

function tally(): Tally {
  return { count: 0, examples: [] };
}

function add(to: Tally, name: string, reason: string): void {
  if (reason === "") return;
  to.count += 1;
  if (to.examples.length < EXAMPLES_MAX) to.examples.push({ name, reason });
}
