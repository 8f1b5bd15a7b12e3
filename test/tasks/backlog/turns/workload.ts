/** A seed's tenants, tasks and operator actions. One tenant floods the queue, and the others arrive behind it. */
import type { TaskRequest, TaskWish } from "../../../../machines/tasks/requests.js";
import type { Random } from "../../../../src/index.js";
import { START_MS } from "./queue.js";

export type Action = TaskRequest | "new root";

type Fate = "dies" | "fails" | "snoozes" | "is released";

export interface Workload {
  readonly summary: string;
  readonly tenants: number;
  /** The most lines in which one tenant's tasks can overtake each other. */
  readonly lines: number;
  /** By tick. */
  readonly actions: ReadonlyMap<number, readonly Action[]>;
  /** What happens to the first attempt of these tasks. All other attempts complete. */
  readonly firstAttempts: ReadonlyMap<string, Fate>;
  /** The tasks that may end before they start, depending on their place. */
  readonly optional: ReadonlySet<string>;
  /** The rescheduled tasks that become due around a pause. They must start, but their place is not compared. */
  readonly unordered: ReadonlySet<string>;
}

type Options = (tenant: string, index: number) => Partial<TaskWish>;

/** Each attempt takes one tick. */
export const TICK_MS = 1_000;
export const WORKER = "w";
export const SLOTS = 2;
const FLOOD = 56;
const BURST_MAX = 12;
const ARRIVAL_TICKS = 8;

/** The options of all tasks of one tenant. */
const PROFILES: Readonly<Record<string, Options>> = {
  plain: () => ({}),
  priority: () => ({ priority: 5 }),
  "a few urgent": (_, index) => ({ priority: index % 10 === 9 ? 5 : 0 }),
  needs: () => ({ needs: { gpu: true }, prefers: { ssd: true } }),
  "other type": () => ({ type: "note" }),
  "large inputs": () => ({ input: "x".repeat(300) }),
  "limit per order": (tenant, index) => ({ limit: { key: `${tenant}${index}`, max: 1 } }),
  "limit per account": (tenant, index) => ({ limit: { key: `${tenant}${index % 3}`, max: 1 } }),
  "limit of 1": (tenant) => ({ limit: { key: tenant, max: 1 } }),
  "limit on most": (tenant, index) => (index % 10 === 9 ? {} : { limit: { key: tenant, max: 5 } }),
  "shared limit": () => ({ limit: { key: "api", max: 2 } }),
  "shared rate": () => ({ rateLimit: { key: "api", max: 3, perMs: TICK_MS / 2 } }),
  "two limits": (tenant, index) => ({
    limits: [
      { key: `${tenant}${index}`, max: 1 },
      { key: "api", max: 2 },
    ],
  }),
  delay: () => ({ delayMs: 1.5 * TICK_MS }),
  date: (_, index) => ({ runAtMs: START_MS + 3.5 * TICK_MS + index }),
  deadlines: (tenant, index) => ({ waitMs: 900 * TICK_MS, runMs: 9 * TICK_MS, idempotencyKey: `${tenant}${index}` }),
  debounce: (tenant, index) => ({ debounce: { key: `${tenant}${index}`, delayMs: TICK_MS / 2 } }),
  replace: (tenant, index) => ({ replace: { key: `${tenant}${index}` } }),
  pushed: () => ({ worker: WORKER, waitMs: 900 * TICK_MS }),
};

export class SeededWorkload implements Workload {
  summary = "";
  lines = 1;
  readonly tenants: number;
  readonly actions = new Map<number, Action[]>();
  readonly firstAttempts = new Map<string, Fate>();
  readonly optional = new Set<string>();
  readonly unordered = new Set<string>();
  readonly #random: Random;
  readonly #ids: string[] = [];
  /** When each rescheduled task becomes due. */
  readonly #dueTicks = new Map<string, number>();

  constructor(random: Random) {
    this.#random = random;
    this.tenants = 2 + this.#below(2);
    const profiles = Object.keys(PROFILES);
    const common = this.#pick(profiles);
    const keyless = this.#below(2 * this.tenants);
    this.#addTenant("a", common, keyless !== 0, 0, FLOOD);
    const floodTick = this.#redriveFlood();
    for (let tenant = 1; tenant < this.tenants; tenant += 1) {
      const profile = random() < 0.4 ? common : this.#pick(profiles);
      const tick = floodTick + this.#below(ARRIVAL_TICKS);
      this.#addTenant("abc".charAt(tenant), profile, keyless !== tenant, tick, 1 + this.#below(BURST_MAX));
    }
    for (let count = 0; count < 3; count += 1) this.#operate(floodTick + this.#below(2 * ARRIVAL_TICKS));
  }

  #addTenant(tenant: string, profile: string, hasKey: boolean, tick: number, count: number): void {
    if (profile === "limit on most") this.lines = 2;
    this.summary += `${tenant}: ${count} tasks at tick ${tick}, ${profile}${hasKey ? "" : ", no fair key"}. `;
    for (let index = 0; index < count; index += 1) {
      const id = `${tenant}${index}`;
      const options = { ...PROFILES[profile]?.(tenant, index), ...(this.#random() < 0.04 && this.#runLater(id, tick)) };
      this.#ids.push(id);
      this.#at(tick, {
        type: "task.create",
        task: { id, type: "mail", ...(hasKey && { fairKey: tenant }), ...options },
      });
      if (this.#random() < 0.06) this.firstAttempts.set(id, this.#pick(["fails", "snoozes", "is released"] as const));
    }
  }

  /** Returns a date beyond the run's end, so that the task starts only because it is rescheduled. */
  #runLater(id: string, createdTick: number): Partial<TaskWish> {
    const delayMs = this.#pick([0, 0, 1.5 * TICK_MS]);
    const tick = createdTick + 3 + this.#below(3);
    this.#dueTicks.set(id, tick + Math.ceil(delayMs / TICK_MS));
    this.#at(tick, { type: "task.reschedule", task: id, delayMs, reason: "" });
    return { runAtMs: START_MS + 10_000 * TICK_MS };
  }

  /** Some floods first die or are cancelled. Returns the tick from which the flood waits. */
  #redriveFlood(): number {
    const fate = this.#pick(["dead", "cancelled", null, null, null, null] as const);
    if (fate === null) return 0;
    this.summary += `They are ${fate}, and redriven. `;
    if (fate === "cancelled") {
      for (const id of this.#ids.toReversed()) this.#at(0, { type: "task.cancel", id, reason: "" });
      for (const id of this.#ids) this.#at(2, { type: "task.redrive", id });
      return 2;
    }
    for (const id of this.#ids) this.firstAttempts.set(id, "dies");
    const tick = 2 * FLOOD;
    this.#at(tick, {
      type: "task.sweep",
      action: "redrive",
      filter: { state: fate },
      reason: "",
      limit: 9,
    });
    return tick;
  }

  #operate(tick: number): void {
    const id = this.#pick(this.#ids);
    const action = this.#pick(["pause", "new root", "cancel", "resolve", "pin", "unrunnable"] as const);
    this.summary += `Tick ${tick}: ${action}. `;
    switch (action) {
      case "pause":
        // In memory, a task that becomes due in a pause goes before those that still wait in the line of its limit.
        for (const [due, dueTick] of this.#dueTicks) if (Math.abs(dueTick - tick - 1) <= 2) this.unordered.add(due);
        this.#at(tick, { type: "type.pause", taskType: "mail", reason: "" });
        return this.#at(tick + 2, { type: "type.resume", taskType: "mail" });
      case "cancel":
        this.optional.add(id);
        this.#at(tick, { type: "task.cancel", id, reason: "" });
        return this.#at(tick, { type: "task.delete", task: id, reason: "" });
      case "resolve":
        this.optional.add(id);
        return this.#at(tick, { type: "task.resolve", id });
      case "pin":
        this.optional.add(id);
        return this.#at(tick, { type: "task.pin", task: id, worker: WORKER });
      case "unrunnable":
        return this.#addUnrunnable(tick);
      default:
        return this.#at(tick, action);
    }
  }

  /** These cost more slots than the worker has. They expire, or are cancelled in bulk. */
  #addUnrunnable(tick: number): void {
    for (let index = 0; index < 6; index += 1) {
      const id = `x${this.optional.size}`;
      this.optional.add(id);
      this.#at(tick, {
        type: "task.create",
        task: { id, type: "video", cost: SLOTS + 1, waitMs: (9 - index) * TICK_MS },
      });
    }
    const filter = { state: null, taskType: "video" };
    this.#at(tick + 6, { type: "task.sweep", action: "cancel", filter, reason: "", limit: 9 });
  }

  #at(tick: number, action: Action): void {
    const actions = this.actions.get(tick) ?? [];
    actions.push(action);
    this.actions.set(tick, actions);
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[this.#below(values.length)] as Value;
  }
}
