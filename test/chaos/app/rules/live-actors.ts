/**
 * The promises of live actors that journals can show: the newest start wins, an event is applied at most once and in
 * order, a healthy actor is never reported as gone, and an actor is gone when its replica is.
 */
import type { Span } from "../calm.js";
import { groupBy } from "../check.js";
import { broken, type Finding, held, undecided } from "../finding.js";
import { type History, indexBy } from "../history.js";
import type { RecordOf } from "../records.js";

/** A `start` that resolves sooner has not given up waiting for its registration. */
const REGISTERED_MS = 2_900;
/** These keep no replica that runs from reaching the others. */
const ENDINGS: ReadonlySet<string> = new Set([
  "killRoot",
  "killStandby",
  "killAll",
  "stopAll",
  "restartOne",
  "rollingDeploy",
  "upgradeBesideTransaction",
  "rolledBackCanary",
  "successorsFirst",
  "predecessorsFirst",
]);

interface Start {
  readonly starting: RecordOf<"liveStarting">;
  readonly started: RecordOf<"liveStarted"> | undefined;
  readonly ended: RecordOf<"liveEnded"> | undefined;
  /** Infinite unless it is known to have been registered by then. */
  readonly registeredMs: number;
  /** Without an end, it lasts as long as its process. */
  readonly span: Span;
}

export function* liveActors(history: History): Iterable<Finding> {
  const byId = groupBy(startsOf(history), ({ starting }) => starting.id);
  for (const starts of byId.values()) for (const start of starts) yield* newestWins(history, start, starts);
  yield* atMostOnce(history);
  for (const answer of history.of("liveAnswered")) {
    const starts = (byId.get(answer.id) ?? []).filter(({ starting }) => starting.atMs <= answer.atMs);
    yield* neverFalselyGone(history, answer, starts);
    yield* goneWithReplica(history, answer, starts);
  }
}

function startsOf(history: History): Start[] {
  const resolutions = indexBy(history.of("liveStarted"), ({ start }) => start);
  const ends = indexBy(history.of("liveEnded"), ({ start }) => start);
  return history.of("liveStarting").map((starting) => {
    const started = resolutions.get(starting.start);
    const ended = ends.get(starting.start);
    const endedMs = ended?.atMs ?? history.processes.find(({ id }) => id === starting.process)?.goneMs ?? Infinity;
    const resolvedMs = started?.atMs ?? Infinity;
    // A start also resolves when its actor ends, which is recorded a moment later.
    const isRegistered = resolvedMs < starting.atMs + REGISTERED_MS && endedMs > resolvedMs + 100;
    const registeredMs = isRegistered ? resolvedMs : Infinity;
    return { starting, started, ended, registeredMs, span: [starting.atMs, endedMs] };
  });
}

function* newestWins(history: History, start: Start, starts: readonly Start[]): Iterable<Finding> {
  const situation = "a reconnect of a live actor";
  const { starting, ended, span } = start;
  const rivals = starts.filter((other) => other !== start && other.span[0] <= span[1]);
  if (ended?.end === "replaced") {
    const isBeaten = rivals.some((rival) => mayBeat(rival, start));
    const what = `${starting.start} was replaced, but no start was newer`;
    yield isBeaten ? held(situation) : broken(situation, what, [starting, ended]);
  }
  for (const rival of rivals.filter((other) => other.span[0] > span[0])) {
    if (history.calm.longStretchIn([rival.span[0], Math.min(span[1], rival.span[1])]) === undefined) continue;
    yield broken(situation, `${starting.start} still runs beside ${rival.starting.start}`, [starting, rival.starting]);
  }
}

/** All processes share a clock, so a start that had resolved is older, also if it was not registered. */
function mayBeat(winner: Start, loser: Start): boolean {
  return (winner.started?.atMs ?? winner.span[1]) >= loser.span[0];
}

function* atMostOnce(history: History): Iterable<Finding> {
  const situation = "an event to a live actor";
  const applied = history.of("liveApplied");
  const byEvent = groupBy(applied, ({ from, number }) => `${from}/${number}`);
  for (const [name, records] of byEvent) {
    yield records.length > 1 ? broken(situation, `the event ${name} was applied twice`, records) : held(situation);
  }
  for (const records of groupBy(applied, ({ from, start }) => `${from} ${start}`).values()) {
    for (const [place, record] of records.entries()) {
      const before = records[place - 1];
      if (before !== undefined && before.number > record.number)
        yield broken(situation, `the event ${record.from}/${record.number} was overtaken`, [before, record]);
    }
  }
  for (const answer of history.of("liveAnswered").filter(({ number }) => number !== null)) {
    const name = `${answer.process}/${answer.number}`;
    const [record] = byEvent.get(name) ?? [];
    if (answer.error?.outcome === "unknown" || answer.start === (record?.start ?? null)) continue;
    yield broken(situation, `the answer to the event ${name} is not true`, [answer, record]);
  }
}

function* neverFalselyGone(
  history: History,
  answer: RecordOf<"liveAnswered">,
  starts: readonly Start[],
): Iterable<Finding> {
  const situation = "a call to a healthy live actor";
  const latest = starts.findLast(({ registeredMs }) => registeredMs < answer.calledMs);
  if (latest === undefined || latest.span[1] <= answer.atMs + history.plan.failoverMs / 10) return;
  if (starts.some((other) => other !== latest && mayBeat(other, latest))) return;
  if (answer.start !== null) {
    yield held(situation);
    return;
  }
  if (answer.error?.code === "ACTOR_UNAVAILABLE") return;
  const what = `${latest.starting.start} was reported as gone`;
  const isHealthy = wasHealthy(history, latest.starting.process, [answer.calledMs, answer.atMs]);
  yield isHealthy ? broken(situation, what, [latest.starting, latest.started, answer]) : undecided(situation);
}

/** Whether the replica ran and could be reached. The end of another replica, also of the root, is no excuse. */
function wasHealthy(history: History, replica: string, [fromMs, toMs]: Span): boolean {
  const { failoverMs } = history.plan;
  const sinceMs = fromMs - 2 * failoverMs;
  const recoveries = history.of("recovered");
  const isDisturbed = history
    .of("fault")
    .some(
      ({ what, atMs }, place) => !ENDINGS.has(what) && atMs <= toMs && (recoveries[place]?.atMs ?? toMs) >= sinceMs,
    );
  // A replica that the machine starves writes nothing.
  const times = history.records.flatMap(({ process, atMs }) => (process === replica && atMs >= sinceMs ? atMs : []));
  const next = times.findIndex((atMs) => atMs > toMs);
  const isSteady = times.slice(1, next + 1).every((atMs, place) => atMs - (times[place] as number) < failoverMs);
  return !isDisturbed && next !== -1 && isSteady;
}

function* goneWithReplica(
  history: History,
  answer: RecordOf<"liveAnswered">,
  starts: readonly Start[],
): Iterable<Finding> {
  const situation = "a call to a live actor whose replica was killed";
  const latest = starts.at(-1);
  if (latest === undefined || latest.ended !== undefined) return;
  if (starts.some(({ span }) => span[1] + history.plan.failoverMs > answer.calledMs)) return;
  if (answer.start === null && answer.error?.code !== "ACTOR_UNAVAILABLE") {
    yield held(situation);
    return;
  }
  const isWrong = answer.start !== null || history.calm.covers([answer.calledMs, answer.atMs]);
  const what = `${latest.starting.start} is not reported as gone`;
  yield isWrong ? broken(situation, what, [latest.starting, answer]) : undecided(situation);
}
