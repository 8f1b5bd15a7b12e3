/** Finds tasks that have failed or cannot run, and the limits that hold up the queue. */
import { spokenDuration } from "../../../../machines/state/spoken-duration.js";
import type { RetryingTasks, TasksHealth, TasksStats } from "../../../../machines/tasks/reading/descriptions.js";
import { isNearlyFull } from "../../../../machines/tasks/reading/health.js";
import { COMPLETED_LATE } from "../../../../machines/tasks/links/tables.js";
import { LIMIT_MAX } from "../params.js";
import type { Source } from "../source.js";
import { keptSlowQueues, keptTasksHealth, keptUnhandledTasks, TASK_READINGS } from "../tasks.js";
import { counted } from "../words.js";
import { findLinkProblems } from "./links.js";
import { ifAny, named, NAMED_MAX, type Problem, type Report } from "./problem.js";

export async function checkTasks(source: Source): Promise<readonly Report[]> {
  const stats = await TASK_READINGS.board.read(source, { type: undefined });
  const { dead, waiting, limited } = stats.tasks;
  const [deadTasks, pausedTypes, health, slowQueues, unrunnable] = await Promise.all([
    dead === 0 ? [] : deadProblems(source),
    pausedProblems(source),
    keptTasksHealth(source, stats),
    waiting + limited === 0 ? [] : slowProblems(source, stats),
    stats.unrunnable === 0 ? [] : unrunnableProblems(source, stats),
  ]);
  const links = await findLinkProblems(source, health.links ?? []);
  const summary = `the host answers; ${describeStats(stats)}`;
  return [
    { check: "services", problems: [...links, ...unrunnable, ...slowQueues], summary },
    { check: "tasks", problems: [...deadTasks, ...pausedTypes, ...retryProblems(health), ...limitProblems(health)] },
  ];
}

function describeStats({ workers, unrunnable, backlog = 0, tasks }: TasksStats): string {
  const limited = tasks.limited === 0 ? "" : `${tasks.limited} limited, `;
  const stored = backlog === 0 ? "" : `, ${backlog} in the backlog`;
  return `${counted(workers, "worker")}; tasks: ${tasks.waiting} waiting, ${limited}${unrunnable} unrunnable, ${tasks.dead} dead${stored}`;
}

async function unrunnableProblems(source: Source, stats: TasksStats): Promise<readonly Problem[]> {
  const query = { type: undefined, show: "unrunnable", offset: 0, limit: LIMIT_MAX } as const;
  // The count is reported even if the queues cannot be listed.
  const queues = await TASK_READINGS.queues.read(source, query).catch(() => null);
  const types = [...new Set(queues?.items.map(({ type }) => type))];
  return ifAny(stats.unrunnable, "unrunnable task", {
    state: "blocked",
    remedy: `start a worker with the handlers and capabilities that these tasks need, or cancel the tasks of their type${types.length === 0 ? "" : `: ${named(types)}`}`,
    link: ["tasks", "", { show: "unrunnable" }],
    commands: `find them with "fractal-tree task list --state waiting" (${describeStats(stats)})`,
  });
}

async function deadProblems(source: Source): Promise<readonly Problem[]> {
  const all = await keptUnhandledTasks(source);
  const dead = all.filter(({ type }) => type !== COMPLETED_LATE);
  const late = all.filter(({ type }) => type === COMPLETED_LATE).map(({ id }) => id);
  const countMax = all.length < LIMIT_MAX ? Infinity : 0;
  const ids = named(dead.map(({ id, type }) => `${id} (${type})`));
  const problem: Omit<Problem, "text"> = {
    state: "failed",
    remedy: "a dead task will not run again: fix the cause, then retry it; delete a task that can never succeed",
    link: ["tasks", "", { state: "dead", show: "unhandled" }],
    commands: `use "fractal-tree explain task ID" and "fractal-tree task retry ID": ${ids}`,
  };
  return [...ifAny(dead.length, "dead task", problem, countMax), ...lateProblems(late, countMax)];
}

function lateProblems(ids: readonly string[], countMax: number): readonly Problem[] {
  const problem: Omit<Problem, "text"> = {
    state: "failed",
    remedy:
      "a task was given up, but its copy had completed: undo that work if it is unwanted. " +
      "Then retry this task, which repeats no work and takes it off the list",
    link: ["tasks", "", { state: "dead", type: COMPLETED_LATE }],
    commands: `use "fractal-tree explain task ID" and "fractal-tree task retry ID": ${named(ids)}`,
  };
  return ifAny(ids.length, "late completion", problem, countMax);
}

async function pausedProblems(source: Source): Promise<readonly Problem[]> {
  const { total, items } = await TASK_READINGS.pausedTypes.read(source, { offset: 0, limit: LIMIT_MAX });
  return ifAny(total ?? 0, "paused task type", {
    state: "paused",
    remedy: "no task of a paused type starts until you resume the type",
    link: ["tasks", "", { show: "paused" }],
    commands: `use "fractal-tree task resume TYPE": ${named(items.map(({ type }) => type))}`,
  });
}

function retryProblems({ retrying = [] }: TasksHealth): readonly Problem[] {
  const common = { state: "retrying", remedy: "fix the cause, or cancel the task" } as const;
  const first = retrying.slice(0, NAMED_MAX).map((each): Problem => {
    const commands = `see why with "fractal-tree explain task ${each.id}"`;
    return { ...common, text: describeRetrying(each), link: ["task", each.id], commands };
  });
  const more = ifAny(retrying.length - first.length, "more failing task type", {
    ...common,
    link: ["tasks", "", { state: "delayed" }],
    commands: 'find them with "fractal-tree task list --state delayed"',
  });
  return [...first, ...more];
}

function describeRetrying({ type, count, id, attempts }: RetryingTasks): string {
  const others = count === 1 ? "" : `, like ${counted(count - 1, "other task")} of this type`;
  return `Task ${id} of type ${type} has failed ${attempts} times and keeps retrying${others}`;
}

/** Names each type's longest wait and its cause. Paused and unrunnable tasks, and those that wait for a link, have entries of their own. */
async function slowProblems(source: Source, stats: TasksStats): Promise<readonly Problem[]> {
  const slowest = (await keptSlowQueues(source, stats)).filter(({ isPaused }) => !isPaused);
  const nowMs = source.endpoint.clock.wallNow();
  const common = { state: "slow", remedy: "if that is too long, add workers or raise the limit" } as const;
  const first = slowest.slice(0, NAMED_MAX).map(({ type, sinceMs, explanation }): Problem => {
    const text = `Tasks of type ${type} have waited for ${spokenDuration(nowMs - sinceMs)}: ${explanation}`;
    return { ...common, text, link: ["tasks", "", { type }] };
  });
  const commands = `the types are ${named(slowest.slice(NAMED_MAX).map(({ type }) => type))}`;
  const more = ifAny(slowest.length - first.length, "more slow task type", { ...common, link: ["tasks"], commands });
  return [...first, ...more];
}

export function limitProblems(health: TasksHealth): readonly Problem[] {
  const { unfinished, tasksMax, behindOldRate, oldRates, behindKeysMax = 0, stranded = 0, behindMemory } = health;
  const problems: Problem[] = [];
  const add = (state: Problem["state"], text: string, remedy: string): void => {
    problems.push({ state, text, remedy, link: ["tasks"] });
  };
  if (isNearlyFull(health)) {
    const isFull = unfinished >= tasksMax;
    add(
      isFull ? "blocked" : "warning",
      `The task queue is ${isFull ? "full" : "nearly full"}: ${unfinished} of at most ${tasksMax} tasks are unfinished`,
      "new tasks are rejected at the limit: add workers, cancel tasks, or raise the root's tasks.tasksMax",
    );
  }
  if (behindOldRate > 0)
    add(
      "slow",
      `${counted(behindOldRate, "task")} ${behindOldRate === 1 ? "waits" : "wait"} behind an old rate limit`,
      oldRates.map(({ reason }) => reason).join("; "),
    );
  if (behindKeysMax > 0)
    add(
      "slow",
      `A limit holds up ${counted(behindKeysMax, "task")} of keys beyond keysMax`,
      "raise the backlog's keysMax above the number of keys that wait for their limits at one time",
    );
  if (behindMemory !== undefined)
    add(
      "blocked",
      `tasksMax keeps ${counted(behindMemory.waiting, "due task")} in the backlog`,
      `${behindMemory.reason}: cancel tasks, or raise the root's tasks.tasksMax`,
    );
  if (stranded > 0)
    add(
      "blocked",
      `The root ignores a backlog with ${counted(stranded, "task")}`,
      "unless you have given those tasks up, replace the root's option ignoreBacklog with backlog",
    );
  return problems;
}
