/** Hosts the schedules and tasks machines on plain maps, so that months pass in milliseconds. */
import { type ScheduleNotice, type ScheduleRequest, SCHEDULES } from "../../machines/schedules/requests.js";
import { createSchedules } from "../../machines/schedules/schedules.js";
import type { Facts, Notice, Tables } from "../../machines/state/log-machine.js";
import { createTasks } from "../../machines/tasks/tasks.js";
import type { Decided } from "../../src/log/decisions.js";
import { ownerOf, stepsByName } from "../../src/log/linked-steps.js";
import type { MachineSteps, Step } from "../../src/log/machine-steps.js";
import { timetable } from "../../src/schedules/timetable/timetable.js";

type Rows = Record<string, Record<string, unknown>>;

export class MachineHost {
  nowMs: number;
  writes = 0;
  readonly notices: Notice<unknown>[] = [];
  readonly #rows = new Map<string, Map<string, unknown>>();
  readonly #alarms = new Map<string, number>();
  readonly #steps = stepsByName([createTasks(), createSchedules(timetable)] as never).get(SCHEDULES) as MachineSteps<
    unknown,
    unknown,
    unknown
  >;
  #token = 1_000;

  readonly tables: Tables = {
    get: (table, key) => this.#rows.get(table)?.get(key),
    size: (table) => this.#rows.get(table)?.size ?? 0,
    entries: (table) => this.#rows.get(table) ?? [],
  };

  constructor(nowMs: number) {
    this.nowMs = nowMs;
  }

  static from(json: string): MachineHost {
    const { nowMs, tables } = JSON.parse(json) as { nowMs: number; tables: Rows };
    const host = new MachineHost(nowMs);
    for (const [table, rows] of Object.entries(tables)) host.#rows.set(table, new Map(Object.entries(rows)));
    host.changeRoot();
    return host;
  }

  get timers(): number {
    return this.#alarms.size;
  }

  get createdTasks(): readonly string[] {
    return Array.from(this.tables.entries("tasks.tasks"), ([id]) => id);
  }

  get deliveries() {
    return (this.notices as Notice<ScheduleNotice>[]).flatMap(({ lease, content }) =>
      content.type === "delivery.assigned" ? [{ lease, ...content }] : [],
    );
  }

  /** Returns the answer or the refusal. */
  decide(request: ScheduleRequest, lease = "1"): unknown {
    const step = this.#apply(this.#steps.decide(this.tables, { request, lease, caller: "shop" }, this.#facts));
    return step.refusal ?? step.answer;
  }

  advance(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const [key, atMs] = [...this.#alarms].toSorted((one, other) => one[1] - other[1])[0] ?? ["", Infinity];
      this.nowMs = Math.min(atMs, untilMs);
      if (atMs > untilMs) return;
      this.#alarms.delete(key);
      this.#apply(this.#steps.rang(this.tables, key, this.#facts));
    }
  }

  /** Forgets the timers, and reads them from the tables after an outage of this length. */
  changeRoot(outageMs = 0): void {
    this.nowMs += outageMs;
    this.#alarms.clear();
    const { changes = [], result: alarms } = this.#steps.begin("shop", this.tables, this.#facts);
    this.#apply({ changes, result: { alarms, notices: [] } });
  }

  get #facts(): Facts {
    return { nowMs: this.nowMs, token: () => ++this.#token };
  }

  #apply({ changes = [], result }: Decided<Step<unknown, unknown>>): Step<unknown, unknown> {
    for (const { table, key, value } of changes) {
      const rows = this.#rows.get(table) ?? new Map<string, unknown>();
      if (value === undefined) rows.delete(key);
      else rows.set(key, value);
      this.#rows.set(table, rows);
      this.writes++;
    }
    for (const alarm of result.alarms.filter((each) => ownerOf(each, SCHEDULES) === SCHEDULES)) {
      if (alarm.afterMs === null) this.#alarms.delete(alarm.key);
      else this.#alarms.set(alarm.key, this.nowMs + alarm.afterMs);
    }
    this.notices.push(...result.notices);
    return result;
  }
}
