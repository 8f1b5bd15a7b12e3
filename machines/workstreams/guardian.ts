/**
 * The guardian's ladder: ask the stream (soft), end it and try again (hard), run one stream at a time (sequential).
 *
 * All its times are alarms, which a new host counts anew: the time without a host is held against nobody.
 */
import { withdrawTask } from "./chores.js";
import type { Attempt, Desk, StreamName } from "./desk.js";
import { findDeadlocks, type Wait } from "./holdings.js";
import type { GuardianQuery } from "./requests.js";
import { demandsOf, waitingAttempts } from "./resources.js";

/** A sign of life ends a silence; only progress ends being stuck. */
export function hear(desk: Desk, attempt: Attempt, { hasProgressed }: { readonly hasProgressed: boolean }): void {
  const { protocols, timeoutMs } = desk.settings(attempt.group);
  if (protocols.includes("heartbeat")) desk.wake(`silence ${attempt.token}`, timeoutMs);
  if (hasProgressed && attempt.isWatched) desk.wake(`stuck ${attempt.token}`, timeoutMs);
  if (hasProgressed && attempt.cause === "deadlock") desk.changeAttempt(attempt, { hasProgressed });
  if (attempt.cause === "silence" || (attempt.cause === "stuck" && hasProgressed)) recover(desk, attempt);
}

/** Progress is expected of those that others wait for, unless they wait for a resource themselves. */
export function watchProgress(desk: Desk, group: string): void {
  const { requireProgress, timeoutMs } = desk.settings(group);
  const isExpected = requireProgress || isAnybodyWaiting(desk, group);
  const waiting = waitingAttempts(desk);
  for (const attempt of desk.attempts(group)) {
    const isWatched = isExpected && !waiting.has(attempt.token) && desk.stream(attempt).state !== "paused";
    if (isWatched === attempt.isWatched) continue;
    desk.changeAttempt(attempt, { isWatched });
    desk.wake(`stuck ${attempt.token}`, isWatched ? timeoutMs : null);
    if (attempt.cause === "stuck") recover(desk, attempt);
  }
}

/** A stream whose result others build upon does not wait for them. */
function isAnybodyWaiting(desk: Desk, group: string): boolean {
  const { isSequential, isCheckpointDue } = desk.group(group);
  const streams = desk.streams(group);
  const needed = new Set(streams.flatMap(({ dependencies }) => dependencies));
  const isMeeting = isCheckpointDue || desk.settings(group).convergence === "barrier";
  return streams.some(({ id, state }) =>
    state === "pending" ? isSequential : isMeeting && (state === "paused" || (state === "arrived" && !needed.has(id))),
  );
}

/** The alarm is set again: the stream may be paused, or questioned for something else, just now. */
export function timeOut(desk: Desk, attempt: Attempt, cause: "silence" | "stuck"): void {
  const { timeoutMs, requireProgress } = desk.settings(attempt.group);
  const stuck = `no progress for ${timeoutMs} ms${requireProgress ? "" : " while others wait for it"}`;
  desk.wake(`${cause} ${attempt.token}`, timeoutMs);
  question(desk, attempt, { cause, message: cause === "silence" ? `no heartbeat for ${timeoutMs} ms` : stuck });
}

/** Questions one stream of each deadlock, and lets go of those whose deadlock is over. */
export function watchDeadlocks(desk: Desk): void {
  // Whoever stops is about to give everything back.
  const cycles = findDeadlocks(demandsOf(desk).filter(({ token }) => desk.attempt(token)?.verdict === null));
  const victims = new Map(cycles.map((cycle) => [cycle[0].token, cycle]));
  for (const attempt of desk.values<Attempt>("attempts")) {
    const cycle = victims.get(attempt.token);
    if (cycle !== undefined)
      question(desk, attempt, { cause: "deadlock", message: describeDeadlock(desk, attempt, cycle) });
    else if (attempt.cause === "deadlock") recover(desk, attempt);
  }
}

/** `deadlock: a → gpu → b → /srv/x → a` */
function describeDeadlock(desk: Desk, victim: Attempt, cycle: readonly Wait[]): string {
  const steps = cycle.flatMap(({ token, resource }) => {
    const { group, id } = desk.attempt(token) as Attempt;
    return [group === victim.group ? id : `${id} of ${desk.group(group).name}`, resource];
  });
  return `deadlock: ${[...steps, victim.id].join(" → ")}`;
}

function question(desk: Desk, attempt: Attempt, query: GuardianQuery): void {
  if (desk.stream(attempt).state !== "running") return;
  desk.note(attempt, "guardian.soft", query.message);
  desk.move(attempt, "stream.questioned", query.message);
  desk.changeAttempt(attempt, { cause: query.cause });
  desk.inform(attempt, { type: "attempt.questioned", query });
  desk.wake(`grace ${attempt.token}`, desk.settings(attempt.group).graceMs);
}

export function recover(desk: Desk, attempt: Attempt): void {
  desk.move(attempt, "stream.recovered");
  dropQuestion(desk, attempt);
}

function dropQuestion(desk: Desk, attempt: Attempt): void {
  desk.changeAttempt(attempt, { cause: null, hasProgressed: false });
  desk.wake(`grace ${attempt.token}`, null);
  // It may be in a deadlock for which it could not be questioned.
  desk.haveDemandsChanged = true;
}

/** The question was not answered in time (WG5). */
export function endGrace(desk: Desk, attempt: Attempt): void {
  if (attempt.hasProgressed) return recover(desk, attempt);
  const { message } = desk.stream(attempt);
  desk.note(attempt, "guardian.hard", message);
  abort(desk, attempt, { verdict: "retry", message: `the guardian ended it: ${message}` });
}

/** It keeps what it holds until its worker says that it has stopped, or loses its lease (WG1, WG3). */
export function abort(
  desk: Desk,
  attempt: Attempt,
  { verdict, message }: Pick<Attempt, "verdict"> & { readonly message: string },
): void {
  desk.changeAttempt(attempt, { verdict });
  if (attempt.verdict !== null) return desk.changeStream(attempt, { message });
  dropQuestion(desk, attempt);
  desk.move(attempt, "stream.aborted", message);
  desk.inform(attempt, { type: "attempt.aborted", message });
}

/** An attempt has failed: a retry follows, or the fallback, or nothing. */
export function retry(
  desk: Desk,
  name: StreamName,
  { message, isFinal }: { readonly message: string; readonly isFinal: boolean },
): void {
  const { retriesMax, fallback } = desk.settings(name.group);
  const failures = desk.stream(name).failures + 1;
  desk.changeStream(name, { failures });
  if (isFinal || failures > retriesMax + Number(fallback === "sequential"))
    return desk.move(name, "stream.failed", message);
  desk.move(name, "stream.returned", message);
  if (failures > retriesMax) fallBack(desk, name);
}

/** Those that run may finish; those that have not begun wait for their turn. */
function fallBack(desk: Desk, name: StreamName): void {
  desk.note(name, "guardian.sequential", "its retries are used up: the group runs one stream at a time");
  desk.changeGroup(name.group, { isSequential: true });
  for (const stream of desk.streams(name.group).filter(({ state }) => state === "queued")) {
    withdrawTask(desk, stream);
    desk.move(stream, "stream.returned");
  }
}
