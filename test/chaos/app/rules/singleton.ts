/**
 * The promises of a singleton: two never run at once, its tokens only rise, also through a restore, and one runs
 * whenever the run is calm.
 *
 * The first two have one excuse: a replica that is frozen beyond its lease keeps its singleton until it wakes. The rule
 * reads a freeze from the silence of that replica's journal, so a blocked event loop and a starved process count too,
 * and the freeze of another replica does not.
 */
import { CALM_MS, lengthOf, overlaps, type Span, without } from "../calm.js";
import { groupBy } from "../check.js";
import { broken, type Finding, held } from "../finding.js";
import type { History } from "../history.js";
import { type AppRecord, type RecordOf, recordsOf } from "../records.js";

/** A replica that records nothing for this long is frozen. Its singleton alone writes ten times a second. */
const FROZEN_MS = 500;
/** How long a replica that wakes may take to kill its singleton. */
const WAKE_MS = 500;
const WITH_TOKENS = ["granted", "started", "singletonWrote"] as const;

type Write = RecordOf<"singletonWrote">;

/** One incarnation, by its first and its last write. */
interface Run {
  readonly first: Write;
  readonly last: Write;
}

export function* singleton(history: History): Iterable<Finding> {
  if (history.of("singletonDeclared").length === 0) return;
  const groups = groupBy(history.of("singletonWrote"), ({ process, generation }) => `${process}/${generation}`);
  const runs = [...groups.values()].map((writes): Run => ({ first: writes[0] as Write, last: writes.at(-1) as Write }));
  for (const [place, run] of runs.entries()) {
    if (place === 0) continue;
    yield runsAlone(history, run, runs.slice(0, place));
    yield tokenRises(history, run, runs.slice(0, place));
  }
  yield* tokenRisesAfterRestore(history);
  yield* waitsForPrograms(history);
  yield* runsWhenCalm(history);
}

function runsAlone(history: History, run: Run, earlier: readonly Run[]): Finding {
  const rivals = earlier.filter(({ last }) => last.atMs > run.first.atMs);
  const rival = rivals.find((other) => !wasFrozen(history, other, run) && !wasFrozen(history, run, other));
  const situation = "a start of the singleton";
  if (rival === undefined) return held(rivals.length === 0 ? situation : `${situation} beside a frozen one`);
  const what = `the singleton ran on ${rival.first.process} and ${run.first.process} at once`;
  return broken(situation, what, [rival.first, run.first, rival.last]);
}

function tokenRises(history: History, run: Run, earlier: readonly Run[]): Finding {
  const situation = "a token of the singleton";
  const { token, process } = run.first;
  const isRestartOf = ({ first }: Run): boolean => first.token === token && first.process === process;
  const rival = earlier.find(
    (other) => other.first.token >= token && !isRestartOf(other) && !wasFrozen(history, run, other),
  );
  if (rival === undefined) return held(situation);
  return broken(situation, `the token ${token} followed the token ${rival.first.token}`, [rival.first, run.first]);
}

/**
 * Locks and tasks get their tokens from the singleton's counter, so theirs are judged too. The singleton may not have
 * moved since the backup, and starts so late after the restore that a counter which was set back may have caught up.
 */
function* tokenRisesAfterRestore(history: History): Iterable<Finding> {
  const situation = "a token after a restore";
  const earlier = WITH_TOKENS.flatMap((type) => history.of(type));
  const later = WITH_TOKENS.flatMap((type) => recordsOf(history.restore?.records ?? [], type));
  // The old replicas write until they are killed.
  const restored = later.filter(({ process }) => !history.processes.some(({ id }) => id === process));
  for (const [token, [first]] of groupBy(restored, (record) => record.token)) {
    if (token === undefined) continue;
    const rival = earlier.findLast((record) => record.token !== undefined && record.token >= token);
    if (rival === undefined) yield held(situation);
    else
      yield broken(situation, `after the restore, the token ${token} followed the token ${rival.token}`, [
        rival,
        first,
      ]);
  }
}

/** While a killed replica's program runs, only the end of the lease may move its singleton. Half of a lease is left. */
function* waitsForPrograms(history: History): Iterable<Finding> {
  const situation = "a program that outlives the singleton's replica";
  const writes = history.of("singletonWrote");
  for (const outlived of history.of("programOutlived")) {
    const { replica, sinceMs } = outlived;
    const last = writes.findLast(({ atMs }) => atMs < sinceMs);
    if (last?.process !== replica || sinceMs - last.atMs > FROZEN_MS) continue;
    const untilMs = Math.min(outlived.atMs, sinceMs + history.plan.failoverMs / 2);
    const early = writes.find(({ process, atMs }) => process !== replica && atMs > sinceMs && atMs < untilMs);
    if (early === undefined) yield held(situation);
    else yield broken(situation, `the singleton moved while a program of ${replica} ran`, [last, early, outlived]);
  }
}

/** Whether `stale` wrote after its successor's start only because its replica was frozen beyond its lease. */
function wasFrozen(history: History, stale: Run, successor: Run): boolean {
  const { process, token } = stale.first;
  if (process === successor.first.process || token >= successor.first.token) return false;
  const takeoverMs = successor.first.atMs;
  const isAtTakeover = (gap: Span): boolean => overlaps(gap, [takeoverMs - WAKE_MS, takeoverMs]);
  const own = history.records.filter((record) => record.process === process);
  const freezes = gapsIn(own, FROZEN_MS);
  // A lease is renewed several times in its length, so it outlasts a shorter gap between writes through the root.
  const lapses = gapsIn(
    own.filter(({ type }) => type === "beat"),
    history.plan.failoverMs / 2,
  );
  const awakeMs = without([takeoverMs, stale.last.atMs], freezes).reduce((sum, span) => sum + lengthOf(span), 0);
  return freezes.some(isAtTakeover) && lapses.some(isAtTakeover) && awakeMs <= WAKE_MS;
}

function* runsWhenCalm(history: History): Iterable<Finding> {
  const situation = "a calm time in which the singleton must run";
  const writes = history.of("singletonWrote");
  const pauses = gapsIn(writes, CALM_MS);
  for (const calm of history.calm.within([0, history.endMs]).filter((span) => lengthOf(span) >= CALM_MS)) {
    const pause = pauses.find(([fromMs, toMs]) => Math.min(toMs, calm[1]) - Math.max(fromMs, calm[0]) >= CALM_MS);
    if (pause === undefined) yield held(situation);
    else
      yield broken(
        situation,
        "no replica ran the singleton",
        writes.filter(({ atMs }) => pause.includes(atMs)),
      );
  }
}

/** Returns the spans of at least `minMs` without a record, including those before the first and after the last. */
function gapsIn(records: readonly AppRecord[], minMs: number): Span[] {
  const times = [-Infinity, ...records.map(({ atMs }) => atMs)];
  return times.map((atMs, place): Span => [atMs, times[place + 1] ?? Infinity]).filter((gap) => lengthOf(gap) >= minMs);
}
