/**
 * The stored rows of schedules, and the timers that wake them.
 *
 * Schedules that wake at the same time share one alarm, and an idle schedule has nothing but its place in that alarm's
 * table. Every row carries `format`. A row of a later format is never changed or fired.
 */
import { Draft } from "../state/draft.js";
import type { Facts, Tables } from "../state/log-machine.js";
import { clockOf, lagOf } from "../state/wall-clock.js";
import { STORE_HOST } from "../store/requests.js";
import type { DeliveryWork, ScheduleNotice, ScheduleReport, ScheduleSpec, Tick, TickRecord } from "./requests.js";

export const FORMAT = 1;
/** The format of specs. A stored spec of format 1 is the same, but its task has no fair key and no list of limits. */
export const SPEC_FORMAT = 2;

export interface SpecRow extends ScheduleSpec {
  readonly format: number;
  /** The path of the node that declared it, shown as the creator of its tasks. */
  readonly declaredBy: string | null;
  /** True if it comes from a replica's option `schedules`. Any other declaration clears it. */
  readonly isListed?: true;
  /** True while no running replica lists it any more. It then fires no tick, and its cursor stays, as in an outage. */
  readonly isUnlisted?: true;
}

/** Every tick from the first time to the second has fired. */
export type FiredSpan = readonly [fromMs: number, toMs: number];

export interface StateRow {
  readonly format: number;
  /** The earliest tick that has neither fired nor been dropped. */
  readonly nextMs: number | null;
  readonly isPaused: boolean;
  /** Ticks from `runNow` that have no run yet. */
  readonly manual: readonly Tick[];
  /** A run that exists and still has to be started. It outlives the removal of its schedule. */
  readonly starting: { readonly tick: Tick; readonly createdMs: number; readonly group: string } | null;
  /** The latest scheduled and the latest manual task or run, for the overlap policy. */
  readonly lastId: string | null;
  readonly lastManualId: string | null;
  /** A tick whose run an interrupted delivery may have created. */
  readonly abandoned: string | null;
  /** Set while a due tick is held up. */
  readonly retry: { readonly atMs: number; readonly failures: number; readonly problem: string } | null;
  readonly recent: readonly TickRecord[];
  /** In order of time; see `fired-ticks.ts`. */
  readonly fired?: readonly FiredSpan[];
  /** Where `nextMs` was before it went back with the clock; see `rewinding.ts`. */
  readonly rewoundFromMs?: number | null;
}

/** Work that a dispatcher has been given and has not reported on. */
export interface DeliveryRow {
  readonly format: number;
  readonly lease: string;
  readonly group: string;
  readonly token: number;
  readonly deadlineMs: number;
  readonly work: DeliveryWork;
}

const NEW_STATE: StateRow = {
  format: FORMAT,
  nextMs: null,
  isPaused: false,
  manual: [],
  starting: null,
  lastId: null,
  lastManualId: null,
  abandoned: null,
  retry: null,
  recent: [],
};

const RECENT_MAX = 5;

/** Timers run on a monotonic clock, so a distant alarm compares itself with the wall clock once a day. */
const ALARM_MAX_MS = 86_400_000;

export class ScheduleTables extends Draft<ScheduleNotice | ScheduleReport> {
  /** The root's clock, which can go back. */
  readonly nowMs: number;
  /** The latest time that any root's clock has shown. */
  readonly logMs: number;
  /** Whether the two differ by more than ordinary skew. */
  readonly isBehindLog: boolean;
  readonly token: () => number;

  constructor(tables: Tables, facts: Facts) {
    super(tables);
    this.nowMs = clockOf(facts);
    this.logMs = facts.nowMs;
    this.isBehindLog = lagOf(facts) > 0;
    this.token = facts.token;
  }

  spec(name: string): SpecRow | undefined {
    return this.get("specs", name) as SpecRow | undefined;
  }

  state(name: string): StateRow {
    return (this.get("states", name) as StateRow | undefined) ?? NEW_STATE;
  }

  delivery(name: string): DeliveryRow | undefined {
    return this.get("deliveries", name) as DeliveryRow | undefined;
  }

  /** Whether a later release has written one of the schedule's rows. */
  isTooNew(name: string): boolean {
    if ((this.spec(name)?.format ?? 0) > SPEC_FORMAT) return true;
    return [this.state(name), this.delivery(name)].some((row) => (row?.format ?? 0) > FORMAT);
  }

  update(name: string, change: Partial<StateRow>): void {
    this.set("states", name, { ...this.state(name), ...change });
  }

  record(name: string, record: TickRecord): void {
    this.update(name, { recent: [record, ...this.state(name).recent].slice(0, RECENT_MAX) });
    this.report({ type: "tick.recorded", name, record });
  }

  report(report: ScheduleReport): void {
    this.tell(STORE_HOST, report);
  }

  /** The first keys of a table. */
  keys(table: string, countMax = Infinity): readonly string[] {
    const keys: string[] = [];
    for (const [key] of this.entries(table)) if (keys.push(key) >= countMax) break;
    return keys;
  }

  /** Sets the one time at which the schedule is looked at next; null means never. */
  wakeSchedule(name: string, atMs: number | null): void {
    const before = this.get("wakes", name) as number | undefined;
    const after = atMs === null ? undefined : Math.max(atMs, this.nowMs);
    if (before === after) return;
    this.set("wakes", name, after);
    if (before !== undefined) {
      this.delete(dueTable(before), name);
      if (this.size(dueTable(before)) === 0) this.wake(dueTable(before), null);
    }
    if (after === undefined) return;
    if (this.size(dueTable(after)) === 0) this.setAlarm(dueTable(after), after);
    this.set(dueTable(after), name, true);
  }

  setAlarm(key: string, atMs: number): void {
    const afterMs = Math.min(Math.max(0, atMs - this.nowMs), ALARM_MAX_MS);
    this.wakeOnDate(key, this.nowMs + afterMs, this.nowMs);
  }
}

/** The table of the schedules that wake at this time. Their alarm has the same name. */
function dueTable(atMs: number): string {
  return `due ${atMs}`;
}
