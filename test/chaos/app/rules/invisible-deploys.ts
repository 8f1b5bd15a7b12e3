/**
 * In a run with only deploys, nothing is lost, repeated or rejected, and nothing is logged above `info`.
 *
 * The other rules account for what is stored, but excuse much that happens near a fault. This rule excuses only delays,
 * and the calls of a process that has had its own SIGTERM.
 */
import { groupBy } from "../check.js";
import { broken, type Finding, held } from "../finding.js";
import { type History, indexBy } from "../history.js";
import type { AppRecord } from "../records.js";
import { isCutByStop } from "../stops.js";
import { membersOf } from "./rooms.js";

interface Request {
  readonly kind: string;
  readonly calledMs: number;
  readonly answer: AppRecord;
}

/** A member that leaves so soon after a broadcast may have left before it arrived. */
const TRANSIT_MS = 3_000;

export function* invisibleDeploys(history: History): Iterable<Finding> {
  yield* checkRequests(history);
  yield* checkWork(history);
  yield* checkBroadcasts(history);
  yield* checkLog(history);
  for (const loss of history.of("lockLost").filter((record) => goesOn(history, record)))
    yield broken("a lock", `${loss.process} lost a lock that it held`, [loss]);
}

/** Returns the longest wait of each kind of request, in milliseconds. */
export function longestWaitsOf(history: History): Record<string, number> {
  const longest = (requests: readonly Request[]): number =>
    requests.reduce((most, { calledMs, answer }) => Math.max(most, answer.atMs - calledMs), 0);
  const groups = groupBy(requestsOf(history), ({ kind }) => kind);
  return Object.fromEntries([...groups].map(([kind, requests]) => [kind, longest(requests)]));
}

/** Whether the record is from a process that had not been told to stop, and from before the end of the run. */
function goesOn(history: History, record: AppRecord): boolean {
  const stoppingMs = history.processes.find(({ id }) => id === record.process)?.stoppingMs ?? Infinity;
  return record.atMs < stoppingMs && isDuringRun(history, record);
}

/** After its last reading, the run kills the replicas. */
function isDuringRun(history: History, { atMs }: AppRecord): boolean {
  return atMs <= (history.of("read")[0]?.atMs ?? Infinity);
}

/** Leaves out the waits for a lock or a result, which depend on other work. */
function requestsOf(history: History): Request[] {
  const submissions = indexBy(history.of("submitted"), ({ id }) => id);
  const timed = (kind: string, answer: AppRecord | undefined, calledMs: number | undefined): Request[] =>
    answer === undefined || calledMs === undefined ? [] : [{ kind, calledMs, answer }];
  return [
    ...history.of("acknowledged").flatMap((each) => timed(each.work, each, submissions.get(each.id)?.atMs)),
    ...history.tasks.flatMap(({ creating, created }) => timed("task", created, creating.atMs)),
    ...history.of("liveAnswered").flatMap((each) => timed("live actor", each, each.calledMs)),
    ...history.of("roomBroadcast").flatMap((each) => timed("broadcast", each, each.calledMs)),
  ];
}

/** The caller repeats a rejected call, so the other rules see only its success. */
function* checkRequests(history: History): Iterable<Finding> {
  const situation = "a request";
  const failures = [
    ...history.of("rejected"),
    ...history.of("liveAnswered").filter(({ error }) => error !== undefined && error.code !== "ACTOR_NOT_FOUND"),
    ...history.of("logged").filter(({ event }) => event === "transaction.interrupted"),
  ];
  for (const failure of failures.filter((record) => goesOn(history, record)))
    yield broken(situation, `a request of ${failure.process} failed`, [failure]);
  yield* requestsOf(history).map(() => held(situation));
}

function* checkWork(history: History): Iterable<Finding> {
  const situation = "a task, step or checkpoint";
  const starts = [
    ...history.executions.map(({ start }) => ({ name: `${start.id} ${start.step ?? start.work}`, start })),
    ...history.of("executed").map((start) => ({ name: `${start.id} ${start.step}`, start })),
    ...history.of("checkpointRan").map((start) => ({ name: `${start.id} ${start.name}`, start })),
  ];
  for (const [name, group] of groupBy(starts, (each) => each.name)) {
    const records = group.map(({ start }) => start);
    yield group.length === 1 ? held(situation) : broken(situation, `${name} ran ${group.length} times`, records);
  }
  // A stop hands a survey over between two checkpoints. If it cuts one short, that checkpoint runs twice.
  for (const execution of history.executions) {
    const { start, abort } = execution;
    if (isCutByStop(history, execution)) yield broken(situation, `a stop aborted ${start.work}`, [start, abort]);
  }
}

function* checkBroadcasts(history: History): Iterable<Finding> {
  const situation = "a broadcast";
  for (const gap of history.of("roomGap").filter((record) => goesOn(history, record)))
    yield broken(situation, `${gap.guest} got a gap`, [gap]);
  for (const { joined, leavingMs, received } of membersOf(history)) {
    const arrived = new Set(received.map(({ from, number }) => `${from}/${number}`));
    for (const broadcast of history.of("roomBroadcast")) {
      if (broadcast.calledMs <= joined.atMs || broadcast.atMs + TRANSIT_MS >= leavingMs) continue;
      const name = `${broadcast.process}/${broadcast.number}`;
      yield arrived.has(name) ? held(situation) : broken(situation, `${joined.guest} missed ${name}`, [broadcast]);
    }
  }
}

/** Each event is a situation of its own, so that the report shows every kind of warning. */
function* checkLog(history: History): Iterable<Finding> {
  for (const line of history.of("logged").filter((record) => isDuringRun(history, record))) {
    if (line.level === undefined) yield held("a line of the log");
    else yield broken(`the line ${line.event}`, `${line.process} logged above info: ${line.message}`, [line]);
  }
}
