/** Promise 11: an orderly stop counts as nothing, and code that outlives its timeout gets one grace period. */
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import type { Execution, History } from "../history.js";
import { crashesExcusedIn, hasOnlyOrderlyStops, isCutByStop } from "../stops.js";

export function* hungHandlers(history: History): Iterable<Finding> {
  const groups = groupBy(history.executions, ({ start }) => `${start.id} ${start.step ?? start.work}`);
  for (const executions of groups.values()) {
    for (const [place, execution] of executions.entries()) {
      const next = executions[place + 1];
      if (isCutByStop(history, execution)) yield* checkStop(history, execution, next);
      yield* checkGrace(history, execution, next);
    }
    yield* checkCrashes(history, executions);
  }
}

function* checkStop(
  history: History,
  { start, abort, end, timeoutAtMs }: Execution,
  next?: Execution,
): Iterable<Finding> {
  const situation = `a ${kindOf(start)} that a stop interrupts`;
  const isNamed = history
    .of("logged")
    .some(
      ({ event, process, message }) =>
        event === "handler.leftBehind" && process === start.process && message.includes(nameOf(start)),
    );
  if (end === undefined && !isNamed)
    yield broken(situation, `${start.process} left ${start.work} running without a warning`, [start, abort]);
  // A handler that fails by itself after the abort may have used its attempt.
  if (next === undefined || end?.outcome === "failed") return;
  const what = `the stop of ${start.process} used up an attempt of ${start.work}`;
  if ((next.start.attempt ?? 0) <= (start.attempt ?? 0)) yield held(situation);
  // A slow process may store a timeout before its handler hears of it.
  else if (timeoutAtMs <= (abort?.atMs ?? 0)) yield undecided(situation);
  else if (!hasOnlyOrderlyStops(history, [start.atMs, next.start.atMs])) yield undecided(situation);
  else yield broken(situation, what, [start, abort, next.start]);
}

function* checkCrashes(history: History, executions: readonly Execution[]): Iterable<Finding> {
  const situation = "the crashes of a task that only stops have interrupted";
  const { start, span } = executions.at(-1) as Execution;
  const earlier = executions.slice(0, -1);
  const found = history.stored?.tasks[start.id];
  const excused = earlier.reduce((sum, each) => sum + crashesExcusedIn(history, each), 0);
  if (found === undefined || earlier.length === 0 || excused === Infinity) return;
  const task = history.tasks.find(({ work }) => work === start.work);
  if (task === undefined || !hasOnlyOrderlyStops(history, [task.creating.atMs, span[1]])) return;
  const what = `orderly stops count as ${found.interruptions} crashes of ${start.work}`;
  const evidence = executions.flatMap((each) => [each.start, each.abort]);
  if (found.interruptions === 0) yield held(situation);
  else if (found.interruptions <= excused) yield undecided(situation);
  else yield broken(situation, what, evidence);
}

/** A second copy in the same process breaks promise 2. An abandoned task's slot and retry are judged by 1 and 3. */
function* checkGrace({ calm, endMs }: History, execution: Execution, next?: Execution): Iterable<Finding> {
  const { start, abort, end, span, graceEndMs } = execution;
  if (graceEndMs === Infinity || (abort === undefined && next === undefined)) return;
  const situation = `a ${kindOf(start)} that outlives its timeout`;
  const nextMs = next?.start.atMs ?? endMs;
  const evidence = [start, abort, end, next?.start];
  if (next !== undefined && nextMs < Math.min(span[1], graceEndMs)) {
    if (next.start.process === start.process) return;
    const what = `${start.work} started again within its timeout and grace period`;
    // A stop, a kill and the loss of a lease all end the calm.
    yield calm.covers([start.atMs, nextMs]) ? broken(situation, what, evidence) : undecided(situation);
  } else if (start.step !== undefined && end === undefined && calm.longStretchIn([span[1], nextMs]) !== undefined) {
    yield broken(situation, `the step of ${start.work} was not repeated after its grace period`, evidence);
  } else if (next !== undefined && abort !== undefined) {
    yield held(situation);
  }
}

function kindOf({ step }: Execution["start"]): string {
  return step === undefined ? "handler" : "step";
}

/** An undo step is named after the step that it undoes, so a step is known by its run. */
function nameOf({ id, step }: Execution["start"]): string {
  return step === undefined ? `task ${id} ` : `step ${id}/`;
}
