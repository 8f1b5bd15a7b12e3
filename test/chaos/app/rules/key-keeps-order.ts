/** Promise 4: tasks under one limit of 1 start in the order in which they became due, and then of their creation. */
import { overlaps, type Span } from "../calm.js";
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import type { Execution, History, Task } from "../history.js";
import { pausesOf } from "./due-work-starts.js";

/** Covers the conversion of a `runAt` between the clocks, in milliseconds. */
const CLOCK_ERROR_MS = 100;

export function* keyKeepsOrder(history: History): Iterable<Finding> {
  const ordered = history.tasks.filter(({ isOrdered, executions }) => isOrdered === true && executions.length > 0);
  for (const lane of groupBy(ordered, ({ limitKey }) => limitKey).values())
    for (const task of lane) yield* checkTask(history, task, lane);
}

/** Judges whether a task was overtaken: at its first start, or at a start after an interruption. */
function* checkTask(history: History, task: Task, lane: readonly Task[]): Iterable<Finding> {
  const last = task.executions.at(-1) as Execution;
  const situation =
    task.executions.length > 1 ? "an interrupted task with others behind it" : "a task with others behind it";
  const others = lane.filter((each) => each !== task && each.storedIn[0] < last.span[0]);
  const behind = others.filter((each) => comesBefore(task, each));
  const overtaker = behind.find(({ executions }) => executions.some((each) => startsBefore(each, last)));
  const mayBeCreatedAgain = task.storedIn[1] > (task.executions[0]?.span[0] ?? 0) + history.plan.tasks.endedMs;
  const isPaused = pausesOf(history, task).some((pause) => overlaps(pause, [task.creating.atMs, last.span[0]]));
  if (overtaker === undefined) {
    if (behind.length > 0) yield held(situation);
    else if (others.some((each) => !comesBefore(each, task))) yield undecided(situation);
  } else if (isPaused || mayBeCreatedAgain) {
    yield undecided(situation);
  } else {
    const evidence = [task, overtaker].flatMap(({ creating, accepted, executions }) => [
      creating,
      accepted,
      ...executions.slice(-2).map(({ start }) => start),
    ]);
    yield broken(situation, `${overtaker.work} overtook ${task.work} under the limit ${task.limitKey}`, evidence);
  }
}

/** The tokens show the order in which the root gave the tasks out, which a slow process cannot blur. */
function startsBefore({ start: one }: Execution, { start: other }: Execution): boolean {
  return one.atMs < other.atMs && (one.token ?? 0) < (other.token ?? 0);
}

function comesBefore(one: Task, other: Task): boolean {
  // Of two open transactions, the database does not show which committed first.
  const otherFromMs = one.inTransaction === true ? other.creating.atMs : other.storedIn[0];
  const isCreatedFirst = one.storedIn[1] < otherFromMs;
  if (one.dueMs !== undefined && one.dueMs === other.dueMs) return isCreatedFirst;
  const areBothDueAtOnce = one.dueMs === undefined && other.dueMs === undefined;
  return areBothDueAtOnce ? isCreatedFirst : dueIn(one)[1] < dueIn(other)[0];
}

/**
 * A `runAt` in the past means the time of the creation. Against a due time, a task from a transaction counts from its
 * call at the earliest, and from its commit at the latest.
 */
function dueIn({ creating, storedIn, dueMs = -Infinity }: Task): Span {
  return [Math.max(creating.atMs, dueMs - CLOCK_ERROR_MS), Math.max(storedIn[1], dueMs + CLOCK_ERROR_MS)];
}
