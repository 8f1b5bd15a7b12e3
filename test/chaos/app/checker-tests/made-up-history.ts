/** Builds the records of a run that never happened, for the tests of the rules. One worker, `r1`, runs for a minute. */
import { type AppPlan, DAY_MS, type Release, RELEASES } from "../plan.js";
import type { AppEvent, AppRecord, RecordOf, Stored, StoredTask, TaskSpec, Visit } from "../records.js";

const END_MS = 60_000;
const BEAT_MS = 400;

const PLAN: AppPlan = {
  seed: 1,
  storage: "postgres",
  roles: ["worker"],
  failoverMs: 3_000,
  slots: 5,
  tasks: { tasksMax: 200, ageingMs: 100, endedMs: DAY_MS },
  backlog: { windowSize: 10, keysMax: 100 },
  reminders: 0,
};

const NOTHING: Stored = {
  events: [],
  notes: [],
  tasks: {},
  runs: {},
  waiting: [],
  committed: [],
  effects: [],
  backlog: { counted: 0, rows: 0 },
};

export function at(atMs: number, event: AppEvent, process = "r1"): AppRecord {
  return { ...event, atMs, process };
}

/** Returns the records in the order of their times, between the start of the run and the reading at its end. */
export function runWith(
  records: readonly (AppRecord | AppRecord[])[],
  stored: Partial<Stored> = {},
  plan: Partial<AppPlan> = {},
): AppRecord[] {
  return [
    at(0, { type: "planned", plan: { ...PLAN, ...plan } }, "driver"),
    ...worker("r1", 0, RELEASES[0] as Release),
    ...records.flat(),
    at(END_MS, { type: "read", stored: { ...NOTHING, ...stored } }, "driver"),
  ].toSorted((a, b) => a.atMs - b.atMs);
}

/** A worker that runs until the end. */
export function worker(replica: string, fromMs: number, release: Release): AppRecord[] {
  const beats = Array.from({ length: (END_MS - fromMs) / BEAT_MS }, (_, place) => fromMs + 10 + place * BEAT_MS);
  return [
    at(fromMs, { type: "spawned", replica, release }, "driver"),
    at(fromMs + 5, { type: "ready", replica }, "driver"),
    ...beats.map((atMs) => at(atMs, { type: "beat" }, replica)),
  ];
}

export function fault(fromMs: number, toMs: number, what = "databaseDown"): AppRecord[] {
  return [at(fromMs, { type: "fault", what }, "driver"), at(toMs, { type: "recovered", what }, "driver")];
}

/** Removes the beats during the first fault, as if no write had succeeded. */
export function inOutage(records: readonly AppRecord[]): AppRecord[] {
  const timeOf = (type: AppEvent["type"]): number => records.find((record) => record.type === type)?.atMs ?? Infinity;
  return records.filter(({ type, atMs }) => type !== "beat" || atMs < timeOf("fault") || atMs > timeOf("recovered"));
}

/** A call of `create` that resolves after a millisecond. A transaction commits a moment later. */
export function create(atMs: number, work: string, more: Partial<TaskSpec> = {}, isNew = true): AppRecord[] {
  const spec: TaskSpec = { work, taskType: "job", behaviour: { forMs: 10 }, ...more };
  const commit = [at(atMs + 2, { type: "committing", id: work }), at(atMs + 3, { type: "committed", id: work })];
  return [
    at(atMs, { type: "creating", spec }),
    at(atMs + 1, { type: "created", work, id: spec.sharedId ?? work, isNew }),
    ...(spec.inTransaction === true ? commit : []),
  ];
}

type Details = Partial<
  Pick<RecordOf<"started">, "process" | "id" | "step" | "token" | "attempt" | "timeoutMs"> &
    Pick<RecordOf<"ended">, "outcome">
>;

/** An execution whose name is `work@fromMs`. Its token grows with its start. */
export function execute(fromMs: number, toMs: number, work: string, details: Details = {}): AppRecord[] {
  const { process, outcome = "returned", ...more } = details;
  const execution = `${work}@${fromMs}`;
  return [
    at(fromMs, { type: "started", execution, work, id: work, token: fromMs, ...more }, process),
    at(toMs, { type: "ended", execution, outcome }, process),
  ];
}

export function storedTask(state: string, value: unknown = null, interruptions = 0): StoredTask {
  return { state, value, attempts: 0, interruptions, explanation: "" };
}

/** A visit of the actor `p`, with a deadline two seconds after `sentMs`. */
export function visitOf(id: string, waitsFor: Visit["waitsFor"], sentMs: number): Visit {
  return { id, actor: "p", waitsFor, behaviour: { forMs: 10 }, limitMs: 2_000, sentMs };
}

export function enter(visit: Visit): AppRecord {
  return at(visit.sentMs + 10, { type: "entered", visit, steppedMs: visit.sentMs + 5 });
}

export function leave(atMs: number, visit: Visit, cause: RecordOf<"left">["cause"]): AppRecord {
  return at(atMs, { type: "left", visit, steppedMs: visit.sentMs + 5, cause });
}
