/** Promise 1: nothing accepted is lost, and what was stored can be opened again. */
import { checkAccounts, groupBy, missing } from "../check.js";
import { broken, type Finding, held, unfinished } from "../finding.js";
import type { History, Restore, Task } from "../history.js";
import { idsOf, recordsOf, type Stored, WORK } from "../records.js";
import { checkReceipts } from "./receipts.js";
import { checkBooks, checkImports } from "./whole-work.js";

const UNFINISHED = new Set(["delayed", "limited", "waiting", "running"]);

export function* nothingLost(history: History): Iterable<Finding> {
  const { records, stored, restore } = history;
  for (const failure of recordsOf([...records, ...(restore?.records ?? [])], "failed"))
    yield broken("an error that no fault explains", failure.what, [failure]);
  if (stored === undefined) return;
  for (const what of checkAccounts(records, stored))
    yield (/^(?:lost|doubled: the message)/.test(what) ? unfinished : broken)("events, runs and the lock", what);
  yield* WORK.flatMap((work) => idsOf(records, "acknowledged", work)).map(() => held("events, runs and the lock"));
  yield* checkTasks(history, stored);
  yield* checkReceipts(history, stored.events);
  yield* checkImports(history);
  yield* checkBacklog(stored);
  yield* checkView(stored);
  if (restore !== null) yield* checkRestore(history, restore);
}

function* checkTasks(history: History, stored: Stored): Iterable<Finding> {
  const committed = new Set(stored.committed);
  const groups = groupBy(history.tasks, ({ sharedId, replaces, work }) => sharedId ?? replaces ?? work);
  for (const task of history.tasks) {
    const { work, accepted, creating, executions } = task;
    if (task.inTransaction === true && !committed.has(work)) {
      const what = `${work} exists, but its transaction did not commit`;
      const exists = executions.length > 0 || work in stored.tasks;
      yield exists ? broken("a rollback", what, [creating, executions[0]?.start]) : held("a rollback");
    } else if (accepted !== undefined || committed.has(work)) {
      yield checkTask(task, groups.get(task.sharedId ?? task.replaces ?? work) ?? [], stored);
    }
  }
}

/** `rivals` are the calls with the same id or key, this one included. */
function checkTask(task: Task, rivals: readonly Task[], stored: Stored): Finding {
  const situation = "an accepted task";
  const { work, creating, created, accepted, executions } = task;
  const found = stored.tasks[created?.id ?? work];
  const evidence = [creating, accepted, executions.at(-1)?.start, executions.at(-1)?.end];
  const isReplaced =
    task.replaces !== undefined && rivals.some((each) => each !== task && each.storedIn[1] > creating.atMs);
  if (isReplaced) return held(situation);
  if (found !== undefined && UNFINISHED.has(found.state)) {
    const what = `${work} has not ended: ${found.state}: ${found.explanation}`;
    return isForTomorrow(task) ? held(situation) : unfinished(situation, what, evidence);
  }
  if ((task.sharedId === undefined ? [task] : rivals).some(hasEnded)) return held(situation);
  return unfinished(situation, `${work} is ${found?.state ?? "gone"}, and no handler has finished it`, evidence);
}

function hasEnded({ executions, isCancelled, timeoutMs }: Task): boolean {
  return isCancelled || executions.some(({ end }) => end?.outcome === "returned" || timeoutMs !== undefined);
}

function isForTomorrow({ dueMs = 0, creating }: Task): boolean {
  return dueMs > creating.atMs + 3_600_000;
}

/** A row that stays after its task has completed would be admitted again. */
function* checkBacklog({ backlog: { counted, rows } }: Stored): Iterable<Finding> {
  const what = `the backlog still has ${rows} rows, and the root counts ${counted}`;
  if (counted + rows > 0) yield unfinished("the backlog at the end", what);
}

/** The view lags, so a difference counts only if it outlasts the repeated reads at the end. */
function* checkView({ viewDifferences }: Stored): Iterable<Finding> {
  if (viewDifferences?.length === 0) yield held("the view of tasks");
  for (const what of viewDifferences ?? []) yield unfinished("the view of tasks", what);
}

function* checkRestore(history: History, { backup, records, stored }: Restore): Iterable<Finding> {
  const situation = "work that was accepted before a backup";
  if (stored === undefined) return;
  yield* checkBooks(stored);
  const before = history.records.filter(({ atMs }) => atMs < backup[0]);
  const lost = [
    ...missing(idsOf(before, "acknowledged", "event"), stored.events),
    ...missing(idsOf(before, "acknowledged", "run"), Object.keys(stored.runs)),
  ];
  for (const id of lost) yield broken(situation, `${id} is missing after the restore`);
  const startedAgain = new Set(recordsOf(records, "started").map(({ work }) => work));
  for (const { work, sharedId, replaces, storedIn, executions, isCancelled, accepted } of history.tasks) {
    const mayHaveEnded = isCancelled || executions.some(({ start }) => start.atMs < backup[1]);
    if (storedIn[1] > backup[0] || mayHaveEnded || (sharedId ?? replaces) !== undefined) continue;
    const isKept = startedAgain.has(work) || work in stored.tasks;
    yield isKept ? held(situation) : unfinished(situation, `${work} is missing after the restore`, [accepted]);
  }
}
