/**
 * Promise 7: nothing starts that its actor has given up, a given-up run is undone with its children, and a new run starts
 * after the old run's undo has ended.
 */
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import { type Execution, type History, indexBy } from "../history.js";
import type { AppRecord, Visit } from "../records.js";

export function* nothingGivenUpRuns(history: History): Iterable<Finding> {
  const exits = indexBy(history.of("left"), ({ visit }) => visit.id);
  const deletions = history.of("operated").filter(({ action }) => action === "deleteActor");
  for (const { visit, atMs } of history.of("entered")) {
    const deletion = deletions.find(({ target, calledMs }) => target === visit.actor && calledMs > atMs);
    const exit = exits.get(visit.id);
    const end = exit ?? deletion;
    if (end === undefined || exit?.cause === "done") continue;
    yield* checkStarts(history, visit, end);
    yield* checkUndone(history, visit, end);
  }
  const runs = history.of("entered").flatMap(({ visit }) => (visit.waitsFor.startsWith("run") ? visit : []));
  for (const visits of groupBy(runs, ({ actor }) => actor).values())
    for (const [place, old] of visits.entries()) yield* checkUndo(history, old, visits.slice(place + 1));
}

function* checkStarts(history: History, { id, actor, waitsFor }: Visit, end: AppRecord): Iterable<Finding> {
  const situation = `a given-up ${waitsFor.replace("Bare", "")} and a retry`;
  const forward = history.executionsOf(id).filter(({ start }) => start.step !== "release");
  const late = forward.filter(({ start }) => start.atMs > end.atMs);
  const isKnownAt = (atMs: number): boolean => history.calm.longStretchIn([end.atMs, atMs]) !== undefined;
  const retries = history.of("operating").filter(({ action }) => action === "retryAll");
  const start = late.find((each) => isKnownAt(each.start.atMs))?.start;
  if (start !== undefined) {
    const retry = retries.findLast(({ atMs }) => atMs < start.atMs);
    yield broken(situation, `${id} started after ${actor} had given it up`, [end, retry, start]);
  } else if (late.length > 0) {
    yield undecided(situation);
  } else if (forward.some((each) => each.end?.outcome === "failed") && retries.some(({ atMs }) => isKnownAt(atMs))) {
    yield held(situation);
  }
}

/**
 * The latest `hold` that a `dispatch` has followed was stored as completed, so it needs its `release`. That also holds if
 * an operator's re-run has repeated it after an earlier undo.
 */
function* checkUndone(history: History, { id, actor }: Visit, end: AppRecord): Iterable<Finding> {
  const situation = "a given-up run with a completed step";
  const executions = history.executionsOf(id);
  const [holds, dispatches, releases] = [
    ofStep(executions, "hold"),
    ofStep(executions, "dispatch"),
    ofStep(executions, "release"),
  ];
  const isFollowed = ({ span }: Execution): boolean => dispatches.some(({ start }) => start.atMs >= span[1]);
  const hold = holds.findLast((each) => each.end?.outcome === "returned" && isFollowed(each));
  if (hold === undefined) return;
  // The actor may have taken the result before its deletion, in a process that crashed before it recorded that.
  const mayBeTaken = dispatches.some((each) => each.end?.outcome === "returned" && each.span[1] < end.atMs);
  const idleMs = Math.max(end.atMs, ...[...holds, ...dispatches].map(({ span }) => span[1]));
  if (releases.some(({ start }) => start.atMs >= hold.span[1])) yield held(situation);
  else if (end.type === "operated" && mayBeTaken) yield undecided(situation);
  else if (history.calm.longStretchIn([idleMs, history.endMs]) === undefined) yield undecided(situation);
  else yield broken(situation, `${id} was not undone after ${actor} had given it up`, [hold.start, end]);
}

function ofStep(executions: readonly Execution[], step: Execution["start"]["step"]): readonly Execution[] {
  return executions.filter(({ start }) => start.step === step);
}

/** Only the first undo that returns is judged, because a frozen process may end its own copy at any later time. */
function* checkUndo(history: History, old: Visit, later: readonly Visit[]): Iterable<Finding> {
  const situation = "a state that is entered again during an undo";
  const isUndo = ({ start, end }: Execution): boolean => start.step === "release" && end?.outcome === "returned";
  const [undo] = history
    .executionsOf(old.id)
    .filter(isUndo)
    .toSorted((a, b) => a.span[1] - b.span[1]);
  for (const { id, actor, sentMs } of later) {
    const start = history.executionsOf(id)[0]?.start;
    if (undo === undefined || start === undefined || undo.span[1] < sentMs) continue;
    const what = `${actor} started the run of ${id} before the run of ${old.id} was undone`;
    yield start.atMs > undo.span[1] ? held(situation) : broken(situation, what, [start, undo.start, undo.end]);
  }
}
