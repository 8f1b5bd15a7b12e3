/**
 * Moves a schedule's cursor back when the root's clock is behind the log, as after a clock that was ahead is corrected.
 *
 * That clock may itself be the wrong one. So the schedule remembers where its cursor was, and returns there if the clock
 * jumps forward again: the ticks in between were never owed.
 */
import { firstUnfired } from "./fired-ticks.js";
import { type ScheduleTiming, tickId, type Timetable } from "./requests.js";
import type { ScheduleTables, SpecRow, StateRow } from "./tables.js";

/** The cursor of a schedule that is declared or resumed now. */
export function freshCursor(
  tables: ScheduleTables,
  timetable: Timetable,
  timing: ScheduleTiming,
): Pick<StateRow, "nextMs" | "rewoundFromMs"> {
  if (!tables.isBehindLog) return { nextMs: timetable.next(timing, tables.logMs), rewoundFromMs: null };
  return { nextMs: timetable.next(timing, tables.nowMs), rewoundFromMs: tables.logMs + 1 };
}

/** Puts the cursor on the tick that is next by the clock and has not fired. */
export function followClock(tables: ScheduleTables, timetable: Timetable, name: string, spec: SpecRow): void {
  const state = tables.state(name);
  if (state.isPaused) return;
  const cursor = tables.isBehindLog ? rewound(tables, timetable, state, spec) : returned(tables, timetable, name, spec);
  const nextMs = firstUnfired(state, timetable, spec.timing, cursor.nextMs);
  if (nextMs !== state.nextMs || cursor.rewoundFromMs !== (state.rewoundFromMs ?? null))
    tables.update(name, { ...cursor, nextMs });
}

interface Cursor {
  readonly nextMs: number | null;
  readonly rewoundFromMs: number | null;
}

function rewound(tables: ScheduleTables, timetable: Timetable, state: StateRow, { timing }: SpecRow): Cursor {
  const { nextMs, rewoundFromMs = null } = state;
  const earliestMs = firstUnfired(state, timetable, timing, timetable.next(timing, tables.nowMs));
  if (earliestMs === null || earliestMs >= (nextMs ?? Infinity)) return { nextMs, rewoundFromMs };
  return { nextMs: earliestMs, rewoundFromMs: rewoundFromMs ?? nextMs ?? tables.logMs + 1 };
}

function returned(tables: ScheduleTables, timetable: Timetable, name: string, { timing, graceMs }: SpecRow): Cursor {
  const { nextMs, rewoundFromMs = null } = tables.state(name);
  if (nextMs === null || rewoundFromMs === null || nextMs >= rewoundFromMs || tables.nowMs - nextMs <= graceMs)
    return { nextMs, rewoundFromMs: null };
  tables.record(name, { id: tickId(name, nextMs), atMs: nextMs, isManual: false, outcome: "missed" });
  return { nextMs: timetable.next(timing, rewoundFromMs - 1), rewoundFromMs: null };
}
