/** The board of tasks. */
import { COMPLETED_LATE } from "../../../machines/tasks/links/tables.js";
import type { TaskQueue, TasksHealth, TasksStats, TaskSummary } from "../../../machines/tasks/reading/descriptions.js";
import { describeNeed, type Needs } from "../../../machines/tasks/limits/fitting.js";
import { TASK_STATES, type TaskState } from "../../../machines/tasks/task.js";
import { sumByType } from "../../../machines/tasks/type-counts.js";
import { WrongStateError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { tasksHealth } from "../../coordination/client/job-health.js";
import { slowQueues, tasks, unhandledTasks } from "../../tasks/tasks.js";
import type { BulkCount } from "./bulk-count.js";
import { mapped, type Range, readWindow, tally, windowOf } from "./lists.js";
import { LIMIT_MAX, param, present, WINDOW } from "./params.js";
import { payload, shownError, stepOf } from "./payloads.js";
import { reading, serviceAction, type Source } from "./source.js";
import { askTypeCounts, keptMatches, LISTED_MAX, type ListFilter } from "./task-counts.js";
import { SHOW } from "./runs/unhandled-runs.js";
import { counted, signedBy } from "./words.js";

const FILTER = {
  state: param.optional(param.oneOf(TASK_STATES)),
  type: param.optional(param.text),
  capability: param.optional(param.text),
};

/** To count or to filter, the root may look at every task: it is asked to look at no more than so many a millisecond. */
const TASKS_PER_MS = 20;
/** The same for the database, which filters the tasks of a root with a backlog. */
const ROWS_PER_MS = 500;
const UNHANDLED_KEPT_MS = 10;
const QUEUES_SEARCHED_MAX = 1_000;
const UNFINISHED: readonly TaskState[] = ["delayed", "limited", "waiting", "running"];
const QUEUES = { type: FILTER.type, show: param.optional(param.oneOf(["unrunnable"] as const)), ...WINDOW };

export const TASK_READINGS = {
  board: reading({ type: FILTER.type }, (source, { type }) => statsOfType(source, type)),

  /** `isPartial`: only the newest tasks were counted. */
  taskStates: reading({ type: FILTER.type, capability: FILTER.capability }, async (source, filter) => {
    if (filter.capability === undefined)
      return { counts: (await statsOfType(source, filter.type)).tasks, isPartial: false };
    const { items, isPartial } = await keptMatches(source, filter);
    const states = items.map(({ state }) => state);
    return { counts: tally(TASK_STATES, states), isPartial };
  }),

  /** The types of the tasks that match, the most frequent first. */
  taskTypes: reading({ state: FILTER.state, capability: FILTER.capability, ...SHOW }, async (source, filter) => {
    if ((filter.capability ?? filter.show) !== undefined) {
      const { items, isPartial } = await keptMatches(source, filter);
      return { types: sumByType(items.map(({ type }) => ({ type, count: 1 }))), isPartial };
    }
    const stats = await statsOf(source);
    const count = () => askTypeCounts(source, filter.state);
    const types = await source.memo.get(["task types", filter.state], count, () => countVisited(stats) / TASKS_PER_MS);
    return { types, isPartial: false };
  }),

  /** What `task.retryMany` would change. */
  retryableTasks: reading(FILTER, (source, { state = "dead", ...filter }) =>
    countRetryable(source, { ...filter, state }),
  ),

  /** What `task.cancelMany` would change. */
  cancellableTasks: reading(FILTER, countCancellable),

  /** `show` replaces the state and the capability. */
  tasks: reading({ ...FILTER, ...SHOW, ...WINDOW }, async (source, { show, ...wanted }) => {
    if (show !== undefined) {
      const { items, isPartial } = await keptMatches(source, { show, type: wanted.type });
      return { ...mapped(windowOf(items, wanted), withActions), isCut: isPartial };
    }
    const stats = await statsOf(source);
    const ofType = wanted.type === undefined ? stats : await statsOfType(source, wanted.type);
    const inState = wanted.state === undefined ? sizeOf(ofType) : ofType.tasks[wanted.state];
    const list = (range: Range) => tasks(source.endpoint).list({ ...wanted, ...range, order: "newest" });
    const window = await source.memo.get(
      ["tasks", wanted],
      () => readWindow(wanted, list),
      () => sizeOf(stats) / (stats.backlog === undefined ? TASKS_PER_MS : ROWS_PER_MS),
    );
    return { ...mapped(window, withActions), total: wanted.capability === undefined ? inState : null };
  }),

  /** With a filter, it looks among the first queues: those that no worker can run, and then the longest. */
  queues: reading(QUEUES, async (source, { type, show, ...wanted }) => {
    const { limited } = (await statsOf(source)).tasks;
    const list = (range: Range) => tasks(source.endpoint).queues({ ...range, includeLimited: true });
    const window = await source.memo.get(
      ["queues", type, show, wanted],
      async () => {
        if (type === undefined && show === undefined) return await readWindow(wanted, list);
        const first = await list({ offset: 0, limit: QUEUES_SEARCHED_MAX });
        const matching = first
          .filter((queue) => type === undefined || queue.type === type)
          .filter(({ isUnrunnable, waiting }) => show === undefined || (isUnrunnable && waiting > 0));
        return windowOf(matching, wanted);
      },
      () => limited / TASKS_PER_MS,
    );
    return mapped(window, (queue) => ({ ...queue, needs: labelsOf(queue.needs) }));
  }),

  pausedTypes: reading(WINDOW, async ({ endpoint }, range) =>
    windowOf(await tasks(endpoint).paused({ limit: Number.MAX_SAFE_INTEGER }), range),
  ),

  blockers: reading(WINDOW, ({ endpoint }, wanted) => readWindow(wanted, (range) => tasks(endpoint).blockers(range))),

  workers: reading(WINDOW, async ({ endpoint }, wanted) => {
    const window = await readWindow(wanted, (range) => tasks(endpoint).workers(range));
    return mapped(window, (each) => ({
      ...each,
      capabilities: labelsOf(each.capabilities),
      metadata: payload(each.metadata),
    }));
  }),

  task: reading({ id: param.text }, async (source, { id }) => {
    const [task, { input, result }] = await Promise.all([describeTask(source, id), tasks(source.endpoint).values(id)]);
    const payloads = { input: payload(input), result: payload(result, stepOf(propertyOf(input, "metadata"))) };
    return { ...withActions(task), needs: labelsOf(task.needs), ...payloads, ...shownCheckpoints(task) };
  }),
};

const CHECKPOINTS_SHOWN = 100;

const TARGET = { id: param.text, reason: param.optional(param.text) };
const RETRY = { ...TARGET, force: param.optional(param.flag) };
const BULK = { ...FILTER, reason: TARGET.reason };
const TYPE = { type: param.text, reason: TARGET.reason };

/** Why a bulk retry skips a task, by its key in `reasons`. */
const SKIPS: Readonly<Record<string, string>> = {
  COMPLETED_LATE: "a late completion is retried only by its id or its type",
  GIVEN_UP: "the actor or workflow step no longer waits",
  REPLACED: "replaced by a newer task",
  TOO_LARGE: "the input is too large",
  UNREADABLE_TASK: "the stored input cannot be read",
};

export const TASK_ACTIONS = {
  "task.retry": serviceAction(RETRY, {
    check: ({ endpoint }, { id }) => tasks(endpoint).explain(id),
    async run({ endpoint }, { id, force = false }) {
      const { type } = await tasks(endpoint).explain(id);
      await tasks(endpoint).redrive(id, { force });
      if (type === COMPLETED_LATE) return { effect: `task ${id} is marked as completed, and no work is repeated` };
      return { effect: `task ${id} is queued again, with its attempts reset` };
    },
  }),

  "task.delete": serviceAction(TARGET, {
    check: ({ endpoint }, { id }) => tasks(endpoint).explain(id),
    async run({ endpoint }, { id, reason }, who) {
      if (await tasks(endpoint).delete(id, signedBy(who, reason))) return { effect: `task ${id} is deleted` };
      throw new WrongStateError(`there is no task ${id}`);
    },
  }),

  "task.run": serviceAction(TARGET, {
    check: ({ endpoint }, { id }) => tasks(endpoint).explain(id),
    async run({ endpoint }, { id, reason }, who) {
      const isChanged = await tasks(endpoint).reschedule(id, { delayMs: 0, ...signedBy(who, reason) });
      if (isChanged) return { effect: `task ${id} is due now` };
      const { state } = await tasks(endpoint).explain(id);
      throw new WrongStateError(`cannot run task ${id} now: it is ${state}, not delayed`);
    },
  }),

  "task.cancel": serviceAction(TARGET, {
    async check({ endpoint }, { id }) {
      const { state } = await tasks(endpoint).explain(id);
      if (state === "cancelled") throw cannotCancel(id, state);
    },
    async run({ endpoint }, { id, reason }, who) {
      const state = await tasks(endpoint).cancel(id, signedBy(who, reason));
      if (state !== "cancelled") throw cannotCancel(id, state);
      return { effect: `task ${id} is cancelled` };
    },
  }),

  /** Without `state`, the dead ones. */
  "task.retryMany": serviceAction(BULK, {
    check: statsOf,
    async run({ endpoint, onProgress }, { reason: _reason, ...filter }) {
      const result = await tasks(endpoint).redriveMany({ ...present(filter), onProgress });
      const skips = Object.entries(result.reasons ?? {}).map(
        ([code, count]) => `; ${count} skipped: ${SKIPS[code] ?? code}`,
      );
      return { effect: `${counted(result.count, "task")} queued again${skips.join("")}`, ...result };
    },
  }),

  "task.cancelMany": serviceAction(BULK, {
    check: statsOf,
    async run({ endpoint, onProgress }, { reason, ...filter }, who) {
      const { count } = await tasks(endpoint).cancelMany(present(filter), { ...signedBy(who, reason), onProgress });
      return { effect: `${counted(count, "task")} cancelled`, count };
    },
  }),

  "task.pauseType": serviceAction(TYPE, {
    check: ({ endpoint }) => tasks(endpoint).paused(),
    async run({ endpoint }, { type, reason }, who) {
      if (await tasks(endpoint).pause(type, signedBy(who, reason))) return { effect: `task type ${type} is paused` };
      throw new WrongStateError(`task type ${type} is already paused`);
    },
  }),

  "task.resumeType": serviceAction(TYPE, {
    check: ({ endpoint }) => tasks(endpoint).paused(),
    async run({ endpoint }, { type }, by) {
      if (await tasks(endpoint).resume(type, { by })) return { effect: `task type ${type} is resumed` };
      throw new WrongStateError(`task type ${type} is not paused`);
    },
  }),
};

async function countRetryable(source: Source, filter: ListFilter & { readonly state: TaskState }): Promise<BulkCount> {
  const inState = (await statsOfType(source, filter.type)).tasks[filter.state];
  if (filter.capability === undefined && inState >= LISTED_MAX) return { total: inState, bound: "up to" };
  const { items, isPartial } = await keptMatches(source, filter);
  const isRetried = ({ type, isAwaited }: TaskSummary): boolean =>
    isAwaited !== false && (type !== COMPLETED_LATE || filter.type === COMPLETED_LATE);
  const total = items.filter(isRetried).length;
  return { total, skipped: items.length - total, ...(isPartial && { bound: "at least" }) };
}

async function countCancellable(source: Source, filter: ListFilter): Promise<BulkCount> {
  const states = UNFINISHED.filter((state) => state === (filter.state ?? state));
  if (filter.capability === undefined) {
    const stats = await statsOfType(source, filter.type);
    return { total: states.reduce((sum, state) => sum + stats.tasks[state], 0) };
  }
  const lists = await Promise.all(states.map((state) => keptMatches(source, { ...filter, state })));
  const total = lists.reduce((sum, { items }) => sum + items.length, 0);
  return { total, ...(lists.some(({ isPartial }) => isPartial) && { bound: "at least" }) };
}

/** The oldest first, as many as the overview counts. */
export function keptUnhandledTasks({ endpoint, memo }: Source): Promise<readonly TaskSummary[]> {
  return memo.get(
    ["unhandled tasks"],
    () => unhandledTasks(endpoint, LIMIT_MAX),
    ({ length }) => length * UNHANDLED_KEPT_MS,
  );
}

export function keptSlowQueues(source: Source, stats: TasksStats): Promise<readonly TaskQueue[]> {
  return keptByLimited(source, stats, "slow queues", () => slowQueues(source.endpoint));
}

export function keptTasksHealth(source: Source, stats: TasksStats): Promise<TasksHealth> {
  return keptByLimited(source, stats, "tasks' health", () => tasksHealth(source.endpoint));
}

/** For an answer for which the root looks at each limited task. */
function keptByLimited<Value>(
  source: Source,
  stats: TasksStats,
  name: string,
  read: () => Promise<Value>,
): Promise<Value> {
  return source.memo.get([name], read, () => Math.min(stats.tasks.limited, countVisited(stats)) / TASKS_PER_MS);
}

function cannotCancel(id: string, state: string): Error {
  return new WrongStateError(`cannot cancel task ${id}: it is ${state} already`);
}

/** A task may have many thousand checkpoints, so only the latest are shown. */
export function shownCheckpoints({ checkpoints }: { readonly checkpoints?: readonly string[] }): {
  readonly checkpoints?: readonly string[];
} {
  if (checkpoints === undefined) return {};
  const earlier = checkpoints.length - CHECKPOINTS_SHOWN;
  return { checkpoints: earlier > 0 ? [`(${earlier} earlier)`, ...checkpoints.slice(earlier)] : checkpoints };
}

export async function describeTask({ endpoint }: Source, id: string) {
  const task = await tasks(endpoint).explain(id);
  return {
    ...task,
    progress: payload(task.progress),
    failures: task.failures.map((each) => ({ ...shownError(each), atMs: each.atMs, worker: each.worker })),
  };
}

function statsOf({ endpoint, memo }: Source): Promise<TasksStats> {
  return memo.get(
    ["board"],
    () => tasks(endpoint).stats(),
    (stats) => countVisited(stats) / TASKS_PER_MS,
  );
}

async function statsOfType(source: Source, type: string | undefined): Promise<TasksStats> {
  const all = await statsOf(source);
  if (type === undefined) return all;
  const count = () => tasks(source.endpoint).stats({ type });
  return source.memo.get(["board", type], count, () => countVisited(all) / TASKS_PER_MS);
}

function sizeOf(stats: TasksStats): number {
  return Object.values(stats.tasks).reduce((sum, count) => sum + count, 0);
}

/** A root with a backlog has counts of the tasks there and of the ended ones, and visits only the rest. */
function countVisited(stats: TasksStats): number {
  if (stats.backlog === undefined) return sizeOf(stats);
  const { delayed, limited, waiting, running } = stats.tasks;
  return delayed + limited + waiting + running - stats.backlog;
}

/** Adds what its state allows. */
function withActions<Task extends TaskSummary>(
  task: Task,
): Task & { readonly actions: readonly ("task.retry" | "task.run" | "task.cancel")[] } {
  if (task.state === "completed") return { ...task, actions: [] };
  if (task.state === "delayed") return { ...task, actions: ["task.cancel", "task.run"] };
  return { ...task, actions: [["dead", "cancelled", "expired"].includes(task.state) ? "task.retry" : "task.cancel"] };
}

function labelsOf(needs: Needs): readonly { readonly label: string; readonly text: string }[] {
  return Object.entries(needs).map(([label, need]) => ({ label, text: describeNeed(label, need) }));
}
