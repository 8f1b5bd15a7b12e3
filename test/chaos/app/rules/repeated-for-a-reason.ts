/** Promise 2: work is repeated only for a reason, one process runs one copy, and an outage is no task's crash. */
import type { Span } from "../calm.js";
import { groupBy, repeated } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import { type Execution, type History, indexBy, type Task } from "../history.js";
import { crashesExcusedBy, hasFreeze } from "../stops.js";

/** So many prompt writes through the root around a handler's end show that its result has arrived there too. */
const BEATS = { before: 2, after: 3 };

export function* repeatedForAReason(history: History): Iterable<Finding> {
  const tasks = indexBy(history.tasks, ({ work }) => work);
  for (const [name, executions] of groupBy(
    history.executions,
    ({ start }) => `${start.id} ${start.step ?? start.work}`,
  )) {
    const task = tasks.get((executions[0] as Execution).start.work);
    const tokens = executions.flatMap(({ start }) => start.token ?? []);
    if (repeated(tokens).length > 0) yield broken("a fencing token", `${name} ran with the tokens ${tokens.join()}`);
    yield* checkCopies(history, executions);
    yield* checkRepetitions(history, executions, task);
    if (task !== undefined) yield* checkStored(history, task);
  }
}

function* checkCopies({ calm }: History, executions: readonly Execution[]): Iterable<Finding> {
  for (const { start, abort, end, span, graceEndMs } of executions) {
    if (abort === undefined && calm.covers(span)) continue;
    const situation = `a ${start.step === undefined ? "handler" : "step"} that runs through a fault or an abort`;
    const untilMs = Math.min(span[1], graceEndMs);
    const copy = executions.find(
      (other) => other.start.process === start.process && other.span[0] > span[0] && other.span[0] < untilMs,
    );
    if (copy === undefined) yield held(situation);
    else yield broken(situation, `${start.process} ran two copies of ${start.work}`, [start, abort, copy.start, end]);
  }
}

/** A step's result does not show from outside whether its run was rerun, so only tasks are judged. */
function* checkRepetitions(history: History, executions: readonly Execution[], task?: Task): Iterable<Finding> {
  const situation = "a task that starts again";
  for (const [place, next] of executions.entries()) {
    const previous = executions[place - 1];
    if (previous === undefined || next.start.step !== undefined) continue;
    const { start, end, abort, span } = previous;
    const between: Span = [span[0], next.span[0]];
    const evidence = [start, abort, end, next.start];
    const mayHaveTimedOut = task?.timeoutMs !== undefined && (end?.atMs ?? Infinity) >= previous.timeoutAtMs;
    const hasFailed = (end !== undefined && end.outcome !== "returned") || mayHaveTimedOut;
    if (hasFailed) yield held(situation);
    else if (task !== undefined && mayBeCreatedAgain(history, task)) yield undecided(situation);
    else if (isKnownAsCompleted(history, executions, next))
      yield broken(situation, `${start.work} ran again after it had completed`, evidence);
    else if (history.calm.covers(between))
      yield broken(situation, `${start.work} ran again without a failure or a fault`, evidence);
    else if (hasNewestToken(executions, next) && hasReachedRoot(history, previous, next))
      yield broken(situation, `${start.work} ran again, although its result had reached the root`, evidence);
    // Every handler here reads its signal, so what it returns after an abort may be partial.
    else if (start.process !== next.start.process || abort !== undefined) yield held(situation);
    // Two copies at once are reported above, and another worker may have been given the task without starting it.
    else if (span[1] > next.span[0] || history.workersIn(between).length > 1) yield undecided(situation);
    else yield broken(situation, `the result of ${start.work} was dropped, with no other worker`, evidence);
  }
}

/** A `create` that is repeated after the retention makes a new task. */
function mayBeCreatedAgain({ plan }: History, { storedIn, executions }: Task): boolean {
  return storedIn[1] > (executions[0]?.span[0] ?? 0) + plan.tasks.endedMs;
}

/** A frozen process may start an attempt long after it got the task. That attempt has an old token. */
function hasNewestToken(executions: readonly Execution[], { start }: Execution): boolean {
  return executions.every((each) => each.start.atMs >= start.atMs || (each.start.token ?? 0) < (start.token ?? 0));
}

function isKnownAsCompleted(history: History, executions: readonly Execution[], next: Execution): boolean {
  const isSettled = history.of("settled").some(({ work, atMs }) => work === next.start.work && atMs < next.start.atMs);
  return isSettled && hasNewestToken(executions, next);
}

/** A fault excuses a repeat only if it took the task from its replica, or kept that replica from reporting the result. */
function hasReachedRoot(history: History, { end, abort }: Execution, next: Execution): boolean {
  if (end === undefined || abort !== undefined) return false;
  const beats = history.of("beat").filter(({ process, atMs }) => process === end.process && atMs < next.start.atMs);
  const before = beats.filter(({ atMs }) => atMs <= end.atMs).slice(-BEATS.before);
  const after = beats.filter(({ atMs }) => atMs > end.atMs).slice(0, BEATS.after);
  const times = [...before, ...after].map(({ atMs }) => atMs);
  // A lease is renewed several times in its length, so it outlasts these gaps.
  const isPrompt = times.every((atMs, place) => atMs - (times[place - 1] ?? atMs) < history.plan.failoverMs / 2);
  return isPrompt && times.length === BEATS.before + BEATS.after;
}

function* checkStored(history: History, task: Task): Iterable<Finding> {
  const { work, creating, created, executions } = task;
  const found = history.stored?.tasks[created?.id ?? work];
  const last = executions.at(-1);
  if (found === undefined || last === undefined || task.sharedId !== undefined || task.replaces !== undefined) return;
  const evidence = executions.slice(-3).flatMap(({ start, abort, end }) => [start, abort, end]);
  const source = executions.find(({ start, end }) => start.execution === found.value && end?.outcome === "returned");
  const isStale = source !== last && last.abort === undefined && history.calm.covers(last.span);
  if (found.state === "completed" && (source === undefined || isStale))
    yield broken("a stored result", `${work} has the result of ${String(found.value)}`, evidence);
  // Each worker that was frozen, or has ended without an orderly stop, may stand for a crash.
  const life: Span = [
    creating.atMs - 3 * history.plan.failoverMs,
    found.state === "completed" ? last.span[1] : Infinity,
  ];
  const excused = history
    .workersIn(life)
    .filter(({ id }) => id !== last.start.process)
    .reduce((sum, each) => sum + (hasFreeze(history, life) ? Infinity : crashesExcusedBy(history, each)), 0);
  const lastHasEnded = last.end === undefined || last.end.outcome === "aborted" || found.state !== "completed";
  const what = `${work} counts ${found.interruptions} crashes, but its process ${last.start.process} has not ended`;
  if (history.calm.covers([creating.atMs, last.span[1]]) || lastHasEnded) return;
  if (found.interruptions === 0) yield held("a task's count of crashes");
  else if (found.interruptions <= excused) yield undecided("a task's count of crashes");
  else yield broken("a task's count of crashes", what, evidence);
}
