/**
 * Moves one schedule forward: applies the policies for missed and overlapping ticks, and fires the tick that is due.
 *
 * `nextMs` is a cursor. It passes a tick in the decision that fires or drops that tick, and never returns to a tick that
 * has fired.
 */
import { exponentialDelayMs } from "../state/exponential-delay.js";
import type { LinkedFacts } from "../state/linked-machine.js";
import type { Refusal, Tables } from "../state/log-machine.js";
import { CLOCK_TOLERANCE_MS } from "../state/wall-clock.js";
import type { TaskWish } from "../tasks/requests.js";
import { assign, DELIVERY_MS, leave, release, waitingTable } from "./dispatchers.js";
import { firstUnfired, withFired } from "./fired-ticks.js";
import { type DeliveryOutcome, type Tick, tickId, type TickRecord, type Timetable } from "./requests.js";
import { followClock } from "./rewinding.js";
import { type DeliveryRow, ScheduleTables, type SpecRow } from "./tables.js";
import { TaskTicks } from "./task-ticks.js";

const RETRY_MIN_MS = 250;
const RETRY_MAX_MS = 30_000;
const QUEUE_CHECK_MAX_MS = 10_000;
/** How often a schedule with rows of a later release is looked at, so that this release keeps its timer. */
const TOO_NEW_MS = 60_000;

export class Scheduler {
  readonly tables: ScheduleTables;
  readonly timetable: Timetable;
  readonly #facts: LinkedFacts;

  constructor(tables: Tables, facts: LinkedFacts, timetable: Timetable) {
    this.tables = new ScheduleTables(tables, facts);
    this.timetable = timetable;
    this.#facts = facts;
  }

  tasksOf({ declaredBy }: Pick<SpecRow, "declaredBy">): TaskTicks {
    return new TaskTicks(this.#facts, declaredBy);
  }

  /** Fires at most one tick, and sets when to look again. `lease` names the dispatcher to prefer. */
  advance(name: string, lease?: string): void {
    const { tables } = this;
    if (tables.isTooNew(name)) return tables.wakeSchedule(name, tables.nowMs + TOO_NEW_MS);
    this.#limitWaits(name);
    const delivery = tables.delivery(name);
    if (delivery !== undefined) {
      if (tables.nowMs < delivery.deadlineMs) return tables.wakeSchedule(name, delivery.deadlineMs);
      this.#timeOut(name, delivery);
    }
    const { starting, retry, manual } = tables.state(name);
    const spec = tables.spec(name);
    if (retry !== null && tables.nowMs < retry.atMs) return tables.wakeSchedule(name, retry.atMs);
    if (starting !== null) {
      const { tick, createdMs, group } = starting;
      return assign(tables, name, group, { phase: "start", tick, createdMs }, lease);
    }
    if (spec === undefined) {
      tables.delete("states", name);
      return tables.wakeSchedule(name, null);
    }
    const problem = this.timingProblem(spec);
    if (problem !== null) {
      this.#fail(name, null, problem);
      return this.#sleep(name);
    }
    followClock(tables, this.timetable, name, spec);
    if (spec.isUnlisted === true && manual.length === 0) {
      if (retry !== null) tables.update(name, { retry: null });
      return tables.wakeSchedule(name, null); // ZS5
    }
    const tick = manual[0] ?? this.#dueTick(name, spec);
    if (tick !== null) return this.#fire(name, spec, tick);
    if (retry !== null) tables.update(name, { retry: null });
    this.#sleep(name);
  }

  /** A root may lack a time zone that a client or an earlier root knew. That must not hold up other schedules. */
  timingProblem({ timing }: SpecRow): string | null {
    try {
      this.timetable.next(timing, this.tables.nowMs);
      return null;
    } catch (error) {
      return `the root cannot compute the schedule's times: ${String(error)}`;
    }
  }

  /** Takes back whatever depends on the schedule's present declaration. A run that is recorded is still started. */
  interrupt(name: string): void {
    const { tables } = this;
    const target = tables.spec(name)?.target;
    if (target?.kind === "workflow") tables.delete(waitingTable(target.group), name);
    if (tables.delivery(name)?.work.phase === "create") release(tables, name);
    tables.update(name, { retry: null });
  }

  /** Applies a dispatcher's report on the schedule's current delivery. */
  settle(name: string, { work: { phase, tick }, lease, group }: DeliveryRow, outcome: DeliveryOutcome): void {
    const { tables } = this;
    const spec = tables.spec(name);
    release(tables, name);
    if (outcome.type === "started") tables.update(name, { starting: null, retry: null });
    else if (outcome.type === "failed") this.#fail(name, phase === "create" ? tick : null, outcome.error);
    else if (spec !== undefined && outcome.type === "busy") this.#overlap(name, spec, tick);
    else if (spec !== undefined && outcome.type === "created") {
      this.started(name, spec, tick);
      tables.update(name, { starting: { tick, createdMs: outcome.createdMs, group }, abandoned: null });
    }
    this.advance(name, outcome.type === "created" ? lease : undefined);
  }

  /** Records that the tick has its task or run. */
  started(name: string, spec: SpecRow, tick: Tick): void {
    const { tables, timetable } = this;
    this.#pass(name, spec, { ...tick, outcome: "started" });
    if (tick.isManual) return tables.update(name, { lastManualId: tick.id });
    tables.update(name, { lastId: tick.id, fired: withFired(tables.state(name), timetable, spec.timing, tick.atMs) });
  }

  /** A wait that began before the clock was set back would last as much longer. */
  #limitWaits(name: string): void {
    const { tables } = this;
    const { nowMs } = tables;
    const { retry } = tables.state(name);
    const delivery = tables.delivery(name);
    if (retry !== null && retry.atMs > nowMs + RETRY_MAX_MS + CLOCK_TOLERANCE_MS)
      tables.update(name, { retry: { ...retry, atMs: nowMs } });
    if (delivery !== undefined && delivery.deadlineMs > nowMs + DELIVERY_MS + CLOCK_TOLERANCE_MS)
      tables.set("deliveries", name, { ...delivery, deadlineMs: nowMs + DELIVERY_MS });
  }

  #dueTick(name: string, { timing, overlap, missed, graceMs }: SpecRow): Tick | null {
    const { tables, timetable } = this;
    const { nextMs, retry } = tables.state(name);
    if (nextMs === null || nextMs > tables.nowMs) return null;
    if (missed === "all" || tables.nowMs - nextMs <= graceMs) return scheduled(name, nextMs);
    // A run that was cancelled for this tick gets its replacement, however long it takes to end.
    const isReplacing = overlap === "replace" && retry?.failures === 0;
    const inGraceMs = timetable.next(timing, tables.nowMs - graceMs - 1);
    const latestMs = Math.max(nextMs, timetable.latest(timing, tables.nowMs) ?? nextMs);
    // Under the other policies only one of several due ticks would run, and that should be the latest.
    const runsEach = overlap === "allow" || overlap === "queue";
    const oldestMs = runsEach ? Math.min(latestMs, inGraceMs ?? latestMs) : latestMs;
    const firstMs = missed === "latest" || isReplacing ? oldestMs : inGraceMs;
    const keptMs = firstUnfired(tables.state(name), timetable, timing, firstMs);
    if (keptMs !== nextMs) {
      tables.record(name, { ...scheduled(name, nextMs), outcome: "missed" });
      tables.update(name, { nextMs: keptMs });
    }
    return keptMs === null || keptMs > tables.nowMs ? null : scheduled(name, keptMs);
  }

  #fire(name: string, spec: SpecRow, tick: Tick): void {
    const { target } = spec;
    const { lastId, lastManualId, abandoned } = this.tables.state(name);
    const overlap = tick.isManual ? "allow" : spec.overlap;
    const previous = overlap === "allow" ? [] : [lastId, lastManualId].filter((id) => id !== null);
    if (target.kind === "task") {
      this.#fireTask(name, spec, target.wish, tick, previous);
      return this.#sleep(name);
    }
    const work = {
      phase: "create",
      tick,
      overlap,
      previous,
      abandoned: abandoned === tick.id ? null : abandoned,
    } as const;
    assign(this.tables, name, target.group, work);
  }

  #fireTask(name: string, spec: SpecRow, wish: TaskWish, tick: Tick, previous: readonly string[]): void {
    const tasks = this.tasksOf(spec);
    const unfinished = previous.filter((id) => tasks.isUnfinished(id));
    if (unfinished.length > 0 && spec.overlap !== "replace") return this.#overlap(name, spec, tick);
    for (const id of unfinished) tasks.replace(id, tick.id);
    const refusal: Refusal | null = tasks.create(name, wish, tick);
    if (refusal === null) this.started(name, spec, tick);
    else this.#fail(name, tick, refusal.message);
  }

  /** A queued tick checks less often the longer it has waited. */
  #overlap(name: string, spec: SpecRow, tick: Tick): void {
    if (spec.overlap === "skip") return this.#pass(name, spec, { ...tick, outcome: "overlapped" });
    const { nowMs } = this.tables;
    const delayMs = Math.min(Math.max(RETRY_MIN_MS, Math.ceil((nowMs - tick.atMs) / 10)), QUEUE_CHECK_MAX_MS);
    const problem = `${tick.id} waits for the task or run of an earlier tick to end (overlap: "${spec.overlap}")`;
    this.tables.update(name, { retry: { atMs: nowMs + delayMs, failures: 0, problem } });
  }

  /** The caller of `runNow` gets the error of a manual tick. All else is retried. */
  #fail(name: string, tick: Tick | null, error: string): void {
    const { tables } = this;
    const spec = tables.spec(name);
    if (tick?.isManual === true && spec !== undefined)
      return this.#pass(name, spec, { ...tick, outcome: "failed", error });
    const failures = (tables.state(name).retry?.failures ?? 0) + 1;
    const atMs = tables.nowMs + exponentialDelayMs(RETRY_MIN_MS, RETRY_MAX_MS, failures - 1);
    tables.update(name, { retry: { atMs, failures, problem: error } });
    tables.report({ type: "schedule.blocked", name, problem: error });
  }

  /** The lease of a silent dispatcher may have ended under a root that knew no schedules. A live one joins again. */
  #timeOut(name: string, { lease }: DeliveryRow): void {
    leave(this.tables, lease);
    release(this.tables, name);
    this.tables.tell(lease, { type: "dispatcher.dropped" });
    this.#fail(name, null, `the process that was to start the run did not report within ${DELIVERY_MS} ms`);
  }

  #pass(name: string, { timing }: SpecRow, record: TickRecord): void {
    const { tables, timetable } = this;
    const state = tables.state(name);
    const { manual, nextMs } = state;
    tables.record(name, record);
    if (record.isManual) tables.update(name, { retry: null, manual: manual.filter(({ id }) => id !== record.id) });
    else
      tables.update(name, {
        retry: null,
        nextMs:
          nextMs === record.atMs ? firstUnfired(state, timetable, timing, timetable.next(timing, nextMs)) : nextMs,
      });
  }

  #sleep(name: string): void {
    const { retry, manual, nextMs } = this.tables.state(name);
    this.tables.wakeSchedule(name, retry?.atMs ?? (manual.length > 0 ? this.tables.nowMs : nextMs));
  }
}

function scheduled(name: string, atMs: number): Tick {
  return { id: tickId(name, atMs), atMs, isManual: false };
}
