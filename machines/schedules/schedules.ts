/**
 * The schedules machine: cron and interval schedules that create tasks and start workflow runs.
 *
 * ZS1. A tick fires at most once, and is dropped only by a policy, a pause, a removal or a change of timing.
 * ZS2. A tick's task is created in the decision that records the tick.
 * ZS3. A tick's run is created as pending, then recorded here, and only then started. Retention never deletes a pending
 *      run, so a repeated creation finds it; a repeated start that finds no run knows that the run has ended.
 * ZS4. Declaring a schedule again with the same spec changes nothing.
 * ZS5. A schedule from the option `schedules` fires only while a running replica lists it.
 */
import type { LinkedMachine } from "../state/linked-machine.js";
import type { Proposal, Refusal } from "../state/log-machine.js";
import { isSameData } from "../state/plain-data.js";
import { unknownRequest } from "../state/unknown-request.js";
import { freeDispatchers, hasDispatcher, join, leave, noDispatcher } from "./dispatchers.js";
import { hasFired } from "./fired-ticks.js";
import { healthOf } from "./health.js";
import {
  type ScheduleAnswer,
  type ScheduleNotice,
  type ScheduleRefusal,
  type ScheduleReport,
  type ScheduleRequest,
  SCHEDULES,
  type SchedulesOptions,
  type ScheduleSpec,
  type Tick,
  tickId,
  type Timetable,
} from "./requests.js";
import { freshCursor } from "./rewinding.js";
import { Scheduler } from "./scheduler.js";
import { listSchedules, summaryOf } from "./summaries.js";
import { ScheduleTables, SPEC_FORMAT, type SpecRow } from "./tables.js";

type Of<Type extends ScheduleRequest["type"]> = Extract<ScheduleRequest, { readonly type: Type }>;
type Outcome = ScheduleAnswer | { readonly refusal: Refusal };

/** Schedules that one decision advances. */
const BATCH_MAX = 32;
const MANUAL_MAX = 4;

/** The alarm that rings when the root's clock is behind the log. */
const CLOCK_BEHIND = "clock behind";
/** The table of the schedules that have yet to follow that clock. Their alarm has the same name. */
const REWINDING = "clock rewinding";

export function createSchedules(
  timetable: Timetable,
  { schedulesMax = 100_000 }: SchedulesOptions = {},
): LinkedMachine<ScheduleRequest, ScheduleAnswer, ScheduleNotice | ScheduleReport> {
  return {
    name: SCHEDULES,
    version: 1,
    isLinked: true,
    maySpanRecords: true,
    clockBehindAlarm: CLOCK_BEHIND,
    decide: (tables, proposal, facts) => {
      const scheduler = new Scheduler(tables, facts, timetable);
      const outcome = answer(scheduler, proposal, schedulesMax);
      return "refusal" in outcome ? outcome : scheduler.tables.answering(outcome);
    },
    left: (tables, lease, facts) => {
      const draft = new ScheduleTables(tables, facts);
      leave(draft, lease);
      return draft.effects;
    },
    rang: (tables, key, facts) => {
      const scheduler = new Scheduler(tables, facts, timetable);
      const about = key.slice(key.indexOf(" ") + 1);
      if (key.startsWith("due ")) advanceDue(scheduler, key, Number(about));
      else if (key === CLOCK_BEHIND) rewindAll(scheduler.tables);
      else if (key === REWINDING) advanceRewinding(scheduler);
      else advanceWaiting(scheduler, key, about);
      return scheduler.tables.effects;
    },
  };
}

function advanceDue(scheduler: Scheduler, table: string, atMs: number): void {
  const { tables } = scheduler;
  if (atMs <= tables.nowMs) for (const name of tables.keys(table, BATCH_MAX)) scheduler.advance(name);
  if (tables.size(table) > 0) tables.setAlarm(table, atMs);
}

/** A schedule without a timer is paused or waits for a dispatcher, and follows the clock when that ends. */
function rewindAll(tables: ScheduleTables): void {
  for (const name of tables.keys("wakes")) tables.set(REWINDING, name, true);
  if (tables.size(REWINDING) > 0) tables.wake(REWINDING, 0);
}

function advanceRewinding(scheduler: Scheduler): void {
  const { tables } = scheduler;
  for (const name of tables.keys(REWINDING, BATCH_MAX)) {
    tables.delete(REWINDING, name);
    scheduler.advance(name);
  }
  if (tables.size(REWINDING) > 0) tables.wake(REWINDING, 0);
}

function advanceWaiting(scheduler: Scheduler, table: string, group: string): void {
  const { tables } = scheduler;
  for (const name of tables.keys(table, BATCH_MAX)) {
    if (freeDispatchers(tables, group).length === 0) return;
    tables.delete(table, name);
    scheduler.advance(name);
  }
  if (tables.size(table) > 0) tables.setAlarm(table, tables.nowMs);
}

function answer(scheduler: Scheduler, { request, lease, caller }: Proposal<ScheduleRequest>, max: number): Outcome {
  const { tables } = scheduler;
  if (request.type === "schedule.list") return listSchedules(tables, request);
  if (request.type === "schedule.health") return { type: request.type, health: healthOf(tables, scheduler.timetable) };
  if (request.type === "schedule.unlist") {
    if (lease === "") unlistAllBut(tables, request.listed);
    return { type: "schedule.unlisted" };
  }
  if (request.type === "dispatcher.join") {
    join(tables, lease, request.group);
    return { type: "dispatcher.joined" };
  }
  const { name } = request;
  if (tables.isTooNew(name))
    return refuse("ROOT_TOO_OLD", `schedule ${name} was written by a later release: upgrade the root to use it`);
  const spec = tables.spec(name);
  switch (request.type) {
    case "schedule.declare":
      return declare(scheduler, request, caller, max);
    case "schedule.apply":
      return takesEffect(request, spec) ? declare(scheduler, request, caller, max) : { type: "schedule.unchanged" };
    case "schedule.get":
      return described(tables, name);
    case "schedule.remove":
      if (spec !== undefined) remove(scheduler, name);
      return { type: "schedule.removed", wasThere: spec !== undefined };
    case "delivery.read": {
      const isCurrent = tables.delivery(name)?.token === request.token;
      return { type: "delivery.run", run: isCurrent && spec?.target.kind === "workflow" ? spec.target.run : null };
    }
    case "delivery.report":
      return report(scheduler, request);
    case "schedule.run":
      return spec === undefined ? unknown(name) : runNow(scheduler, request, spec);
    case "schedule.pause":
    case "schedule.resume":
      return spec === undefined ? unknown(name) : setPaused(scheduler, name, spec, request.type === "schedule.pause");
    default:
      return unknownRequest(request, "schedules");
  }
}

/** Each finds the mark when its timer rings (ZS5). */
function unlistAllBut(tables: ScheduleTables, listed: readonly string[]): void {
  const kept = new Set(listed);
  for (const name of tables.keys("specs")) {
    const spec = kept.has(name) || tables.isTooNew(name) ? undefined : tables.spec(name);
    if (spec?.isListed === true && spec.isUnlisted !== true) tables.set("specs", name, { ...spec, isUnlisted: true });
  }
}

function takesEffect({ mode, spec }: Of<"schedule.apply">, stored: SpecRow | undefined): boolean {
  if (mode === "adopt") return stored !== undefined && hasSpec(stored, spec);
  return mode === "start" || stored?.isListed === true;
}

function hasSpec(row: SpecRow, spec: ScheduleSpec): boolean {
  const { format: _format, declaredBy: _declaredBy, isListed: _isListed, isUnlisted: _isUnlisted, ...stored } = row;
  return isSameData(stored, spec);
}

function declare(
  scheduler: Scheduler,
  request: Of<"schedule.declare" | "schedule.apply">,
  caller: string | null,
  max: number,
): Outcome {
  const { tables } = scheduler;
  const { name, spec } = request;
  const before = tables.spec(name);
  const listing = request.type === "schedule.apply" ? ({ isListed: true } as const) : {};
  const row: SpecRow = { ...spec, format: SPEC_FORMAT, declaredBy: caller, ...listing };
  if (before !== undefined && hasSpec(before, spec)) {
    const wasUnlisted = before.isUnlisted === true;
    if (wasUnlisted || before.isListed !== row.isListed)
      tables.set("specs", name, { ...row, declaredBy: before.declaredBy });
    if (wasUnlisted) scheduler.advance(name);
    return described(tables, name); // ZS4
  }
  if (before === undefined && tables.size("specs") >= max) {
    const message = `cannot declare ${name}: the limit of ${max} schedules is reached; remove some, or raise schedules.schedulesMax at the root`;
    return refuse("TOO_MANY_SCHEDULES", message);
  }
  const invalid = checkAtRoot(scheduler, name, row);
  if (invalid !== null) return invalid;
  const state = tables.state(name);
  const isPaused = before === undefined ? request.isPaused : state.isPaused;
  // A tick that is already due stays due, whatever the new timing is.
  const isDue = state.nextMs !== null && state.nextMs <= tables.nowMs;
  const cursor = isDue ? {} : freshCursor(tables, scheduler.timetable, spec.timing);
  scheduler.interrupt(name);
  tables.set("specs", name, row);
  tables.update(name, { isPaused, ...(isPaused ? { nextMs: null } : cursor) });
  scheduler.advance(name);
  return described(tables, name);
}

/** The root may know other time zones than the client, and only the root knows the limit on a task's input. */
function checkAtRoot(scheduler: Scheduler, name: string, spec: SpecRow): Outcome | null {
  const { nowMs } = scheduler.tables;
  const problem = scheduler.timingProblem(spec);
  if (problem !== null) return refuse("INVALID_SCHEDULE", `cannot declare ${name}: ${problem}`);
  if (spec.target.kind !== "task") return null;
  const tick = { id: `${tickId(name, nowMs)}?`, atMs: nowMs, isManual: false };
  const refusal = scheduler.tasksOf(spec).create(name, spec.target.wish, tick, true);
  return refusal?.code === "TOO_LARGE" ? { refusal } : null;
}

function remove(scheduler: Scheduler, name: string): void {
  scheduler.interrupt(name);
  scheduler.tables.delete("specs", name);
  scheduler.tables.update(name, { nextMs: null, manual: [] });
  scheduler.advance(name);
}

function setPaused(scheduler: Scheduler, name: string, { timing }: SpecRow, isPaused: boolean): Outcome {
  const { tables } = scheduler;
  if (tables.state(name).isPaused !== isPaused) {
    scheduler.interrupt(name);
    tables.update(name, {
      isPaused,
      ...(isPaused ? { nextMs: null } : freshCursor(tables, scheduler.timetable, timing)),
    });
    scheduler.advance(name);
  }
  return described(tables, name);
}

/** A client that lost its lease repeats the request with the same id. */
function runNow(scheduler: Scheduler, { name, id }: Of<"schedule.run">, spec: SpecRow): Outcome {
  const { tables } = scheduler;
  const { manual, recent, lastManualId } = tables.state(name);
  if (id === lastManualId || [...manual, ...recent].some((tick) => tick.id === id)) return described(tables, name);
  const tick: Tick = { id, atMs: tables.nowMs, isManual: true };
  const { target } = spec;
  if (target.kind === "task") {
    const refusal = scheduler.tasksOf(spec).create(name, target.wish, tick); // ZS1, ZS2
    if (refusal !== null) return { refusal };
    scheduler.started(name, spec, tick);
  } else if (!hasDispatcher(tables, target.group)) {
    return refuse("NO_DISPATCHER", `cannot run schedule ${name} now: ${noDispatcher(target.group)}`);
  } else if (manual.length >= MANUAL_MAX) {
    return refuse(
      "TOO_MANY_MANUAL_RUNS",
      `${MANUAL_MAX} manual runs of schedule ${name} are still starting: try again later`,
    );
  } else tables.update(name, { manual: [...manual, tick], retry: null });
  scheduler.advance(name);
  return described(tables, name);
}

function report(scheduler: Scheduler, { name, token, tick, outcome }: Of<"delivery.report">): Outcome {
  const delivery = scheduler.tables.delivery(name);
  if (delivery?.token === token) {
    scheduler.settle(name, delivery, outcome);
    return { type: "delivery.noted", isObsolete: false };
  }
  const state = scheduler.tables.state(name);
  const { starting, manual, nextMs } = state;
  const isAhead = tick.isManual
    ? manual.some(({ id }) => id === tick.id)
    : nextMs !== null && tick.atMs >= nextMs && !hasFired(state, tick.atMs);
  return { type: "delivery.noted", isObsolete: !isAhead && starting?.tick.id !== tick.id };
}

function described(tables: ScheduleTables, name: string): ScheduleAnswer {
  return { type: "schedule.described", schedule: summaryOf(tables, name) };
}

function unknown(name: string): Outcome {
  return refuse("UNKNOWN_SCHEDULE", `there is no schedule ${name}: declare it first`);
}

function refuse(code: ScheduleRefusal["code"], message: string): Outcome {
  return { refusal: { code, message } };
}
