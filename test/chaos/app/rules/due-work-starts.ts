/** Promise 3: no slot stays idle while a task is due that it could run, and no priority starves another. */
import { CALM_MS, lengthOf, merged, overlaps, type Span } from "../calm.js";
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import { type History, type Task } from "../history.js";
import { EXPLAIN_AGAIN_MS, NAMES_A_BOUND, PAUSED_TYPE, type RecordOf, recordsOf } from "../records.js";
import { heldUpSpans } from "./held-up.js";
import { blockedSpans, type Isolation, isolationsIn } from "./isolation.js";
import { checkOwnSlots, isReceipt } from "./receipts.js";

/** How many tasks of the other priority may start for each of its own that waits, and in addition. */
const TURNS = { each: 3, extra: 8 };

export function* dueWorkStarts(history: History): Iterable<Finding> {
  for (const stall of recordsOf([...history.records, ...(history.restore?.records ?? [])], "stalled"))
    yield broken("work after a fault", `the application stalled: ${stall.what}`, [stall]);
  const isolations = isolationsIn(history);
  const blocked = blockedSpans(history, isolations);
  yield* checkIdleSlots(history, isolations, blocked);
  yield* checkOwnSlots(history, blocked);
  for (const [campaign, tasks] of groupBy(history.tasks, (task) => task.campaign))
    if (campaign !== undefined) yield* tasks.flatMap((task) => checkTurns(history, task, tasks));
}

function* checkIdleSlots(
  history: History,
  isolations: readonly Isolation[],
  blocked: readonly Span[],
): Iterable<Finding> {
  const situation = "a due task";
  const explanations = groupBy(history.of("explained"), ({ work }) => work);
  const limitedByKey = limitedSpans(history, isolations);
  const busy = merged([...fullSpans(history), ...blocked]);
  for (const task of history.tasks) {
    const { work, limitKey, executions, accepted, creating } = task;
    if (accepted === undefined || task.isCancelled || (task.sharedId ?? task.replaces) !== undefined) continue;
    const waited = waitOf(history, task);
    if (lengthOf(waited) < CALM_MS) {
      if (executions.length > 0) yield held(situation);
      continue;
    }
    const excused = [...busy, ...(limitedByKey.get(limitKey) ?? []), ...pausesOf(history, task)];
    const idle = history.calm.longStretchIn(waited, excused);
    if (idle === undefined) {
      yield held(situation);
      continue;
    }
    const explained = explanations.get(work)?.findLast((each) => describes(each, idle));
    if (mayWaitForBound(history, task, excused, explained?.explanation)) yield undecided(situation);
    else {
      const what = `${work} was due for ${Math.round(lengthOf(idle))} calm ms beside an idle slot`;
      yield broken(situation, what, [creating, accepted, explained, executions[0]?.start]);
    }
  }
}

/** Returns for each key of a limit when one of its tasks held the limit. */
function limitedSpans({ tasks }: History, isolations: readonly Isolation[]): Map<string | undefined, Span[]> {
  const keyed = tasks.filter(({ limitKey }) => limitKey !== undefined);
  const spansOf = ({ work, executions }: Task): Span[] =>
    [...executions, ...isolations.filter((one) => one.work === work)].map(({ span }) => span);
  const byKey = groupBy(keyed, ({ limitKey }) => limitKey);
  return new Map(Array.from(byKey, ([key, sharing]) => [key, merged(sharing.flatMap(spansOf))]));
}

/** An explanation that names a bound is the last one. Any other is out of date when the next one should have come. */
function describes({ atMs, explanation }: RecordOf<"explained">, [fromMs, toMs]: Span): boolean {
  const isRepeated = explanation.startsWith("limited") && !NAMES_A_BOUND.test(explanation);
  return !isRepeated || (fromMs - EXPLAIN_AGAIN_MS <= atMs && atMs <= toMs);
}

/** If the task was not explained at the time, or a pause hid the cause, only the log can name the bound. */
function mayWaitForBound(
  history: History,
  task: Task,
  excused: readonly Span[],
  explanation: string | undefined,
): boolean {
  if (explanation !== undefined && !explanation.includes("until the type is resumed"))
    return NAMES_A_BOUND.test(explanation);
  const waited = waitOf(history, task);
  const isLogged = history
    .of("logged")
    .some(({ event, atMs }) => event === "tasks.heldUp" && overlaps(waited, [atMs, atMs + 1]));
  return isLogged && history.calm.longStretchIn(waited, [...excused, ...heldUpSpans(history, task)]) === undefined;
}

function waitOf({ endMs }: History, { storedIn, dueMs = 0, executions }: Task): Span {
  return [Math.max(storedIn[1], dueMs), executions[0]?.span[0] ?? endMs];
}

export function pausesOf({ pauses }: History, { taskType }: Task): readonly Span[] {
  return taskType === PAUSED_TYPE ? pauses : [];
}

/** Returns when the workers together had at most one free shared slot, which a task may be on its way to. */
function fullSpans(history: History): Span[] {
  const handlers = history.executions.filter((each) => each.start.step === undefined && !isReceipt(each));
  return handlers.flatMap(({ span: [atMs] }): Span[] => {
    const running = handlers.filter(({ span }) => span[0] <= atMs && atMs < span[1]);
    const slots = history.plan.slots * history.workersIn([atMs, atMs + 1]).length;
    return running.length < slots - 1 ? [] : [[atMs, Math.min(...running.map(({ span }) => span[1]))]];
  });
}

/** A task of the rare priority must take turns with the others: at once if it is urgent, and else once it has aged. */
function checkTurns(history: History, task: Task, campaign: readonly Task[]): Finding[] {
  const own = campaign.filter(({ priority }) => priority === task.priority);
  if (2 * own.length >= campaign.length || task.accepted === undefined || task.isCancelled) return [];
  const isUrgent = task.priority !== 0;
  const situation = isUrgent ? "an urgent task behind a backlog" : "an old task behind urgent ones";
  const [dueMs, startMs] = waitOf(history, task);
  const agedMs = dueMs + 10 * history.plan.tasks.ageingMs;
  const rivals = campaign.filter((each) => !own.includes(each) && (isUrgent || each.creating.atMs > agedMs));
  const calm = history.calm.within([dueMs, startMs]);
  const passed = rivals
    .flatMap(({ executions }) => executions[0]?.start ?? [])
    .filter(({ atMs }) => calm.some((span) => overlaps(span, [atMs, atMs + 1])))
    .toSorted((a, b) => a.atMs - b.atMs);
  if (!rivals.some((each) => waitOf(history, each)[1] > dueMs)) return [];
  const ahead = countAhead(history, task, [dueMs, passed.at(-1)?.atMs ?? dueMs]);
  if (passed.length <= TURNS.each * (own.length + ahead) + TURNS.extra)
    return [history.calm.covers([dueMs, startMs]) ? held(situation) : undecided(situation)];
  const what = `${passed.length} tasks of the other priority started while ${task.work} waited`;
  return [broken(situation, what, [task.creating, task.accepted, passed[0], passed.at(-1), task.executions[0]?.start])];
}

/** Without a limit of its own, a campaign shares its priority's turns with all older tasks that start meanwhile. */
function countAhead({ tasks }: History, task: Task, waited: Span): number {
  if (task.limitKey !== undefined) return 0;
  const others = tasks.filter(({ campaign, priority = 0 }) => campaign === undefined && priority === task.priority);
  const older = others.filter(({ creating }) => creating.atMs < task.creating.atMs);
  return older.filter(({ executions }) => executions.some(({ span }) => overlaps(waited, [span[0], span[0] + 1])))
    .length;
}
