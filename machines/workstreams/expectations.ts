/** Of whom the guardian expects progress: of those that others wait for, unless they wait themselves for what may still come. */
import type { Attempt, Desk, Stream } from "./desk.js";
import { Holdings } from "./holdings.js";
import { demandsOf, waitingAttempts } from "./resources.js";
import { hasResult, isLost } from "./workstream.js";

/** `excused`: it waits itself for what may still come. */
export type Expectation = "progress" | "nothing" | "excused";

export function expectationsIn(desk: Desk, group: string): (attempt: Attempt) => Expectation {
  const [streams, waiting] = [desk.streams(group), waitingAttempts(desk)];
  const ofAll = desk.settings(group).requireProgress || isWaitingForAll(desk, group, streams);
  const needed = new Set(streams.flatMap(({ state, dependencies }) => (state === "pending" ? dependencies : [])));
  const sendersTo = sendersAmong(desk, streams, waiting);
  const receivers = desk.attempts(group).filter(({ isReceiving }) => isReceiving);
  const holders = new Set(demandsOf(desk).flatMap(({ token, granted }) => (granted === null ? [] : [token])));
  return (attempt) => {
    const { id, token, isReceiving, isInTheWay } = attempt;
    const mayGetMail = isReceiving && sendersTo(attempt).length > 0;
    if (waiting.has(token) || desk.stream(attempt).state === "paused") return "excused";
    // Between two tries for a lock that the receiver holds, the sender looks free: the receiver's time must go on.
    if (mayGetMail) return holders.has(token) ? "nothing" : "excused";
    const isOnlySender = receivers.some(
      (each) => each.id !== id && sendersTo(each).every((sender) => sender.id === id),
    );
    return ofAll || needed.has(id) || isInTheWay || isOnlySender ? "progress" : "nothing";
  };
}

/** Who can send without getting a message first. One that waits for a resource, or keeps trying, may wait for just what the receiver holds. */
function sendersAmong(
  desk: Desk,
  streams: readonly Stream[],
  waiting: ReadonlySet<number>,
): (receiver: Attempt) => readonly Stream[] {
  const free = streams.filter(({ state, token }) => {
    const attempt = desk.attempt(token);
    return attempt === undefined ? state === "queued" : !isListening(attempt) && !waiting.has(attempt.token);
  });
  const all = [...free, ...streams.filter(({ token }) => token !== null && waiting.has(token))];
  const unhindered = free.filter(({ token }) => desk.attempt(token)?.isRetrying !== true);
  return ({ isInTheWay }) => (isInTheWay ? unhindered : all);
}

export function isListening({ isReceiving, isPolling }: Attempt): boolean {
  return isReceiving || isPolling;
}

/** For its turn, at a meeting, or for the end of the group. A stream whose result others build upon does not wait for them. */
function isWaitingForAll(desk: Desk, group: string, streams: readonly Stream[]): boolean {
  const { isSequential, isCheckpointDue, isSealed } = desk.group(group);
  const needed = new Set(streams.flatMap(({ dependencies }) => dependencies));
  const isMeeting = isCheckpointDue || desk.settings(group).convergence === "barrier";
  return streams.some((stream) => {
    if (stream.state === "pending") return isSequential;
    if (stream.state === "paused") return isMeeting;
    if (needed.has(stream.id)) return false;
    return isSealed ? hasResult(stream) || isLost(stream) : isMeeting && stream.state === "arrived";
  });
}

/** Marks those that hold what another stream lacks, in whichever group. */
export function watchHolders(desk: Desk): void {
  const holders = holdersInTheWay(desk);
  for (const attempt of desk.values<Attempt>("attempts")) {
    const isInTheWay = holders.has(attempt.token);
    if (isInTheWay === attempt.isInTheWay) continue;
    if (desk.putsOff("grants")) return;
    desk.changeAttempt(attempt, { isInTheWay });
    desk.touched.add(attempt.group);
  }
}

function holdersInTheWay(desk: Desk): ReadonlySet<number> {
  const demands = demandsOf(desk);
  const holdings = new Holdings(demands);
  const lacked = demands.flatMap((each) => (each.granted === null ? holdings.lacking(each) : []));
  const keys = new Set(lacked.map(({ key }) => key));
  const held = demands.filter(({ granted, shares }) => granted !== null && shares.some(({ key }) => keys.has(key)));
  return new Set(held.map(({ token }) => token));
}
