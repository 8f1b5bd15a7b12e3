/**
 * The guardian's ladder: ask the stream (soft), end it and try again (hard), run one stream at a time (sequential).
 *
 * All its times are alarms, which a new host counts anew: the time without a host is held against nobody.
 */
import { withdrawTask } from "./chores.js";
import type { Attempt, Desk, StreamName } from "./desk.js";
import { expectsProgress } from "./expectations.js";
import { findDeadlocks, type Wait } from "./holdings.js";
import type { GuardianQuery } from "./requests.js";
import { demandsOf } from "./resources.js";

/** A sign of life ends a silence; only progress ends being stuck. */
export function hear(desk: Desk, attempt: Attempt, { hasProgressed }: { readonly hasProgressed: boolean }): void {
  const { protocols, timeoutMs } = desk.settings(attempt.group);
  if (protocols.includes("heartbeat")) desk.wake(`silence ${attempt.token}`, timeoutMs);
  if (attempt.cause === "silence") recover(desk, attempt);
  if (!hasProgressed) return;
  if (attempt.cause === "deadlock") desk.changeAttempt(attempt, { hasProgressed });
  if (attempt.isPolling) {
    desk.changeAttempt(attempt, { isPolling: false });
    desk.touched.add(attempt.group);
  }
  // One that works while it listens may yet send what the others wait for.
  const relieved = attempt.isReceiving ? desk.attempts(attempt.group).filter((each) => each.isReceiving) : [attempt];
  for (const each of relieved.filter(({ isWatched }) => isWatched)) countAnew(desk, each, timeoutMs);
}

/** Keeps an alarm for each attempt of which progress is expected. */
export function watchProgress(desk: Desk, group: string): void {
  const isExpected = expectsProgress(desk, group);
  for (const attempt of desk.attempts(group)) {
    const isWatched = isExpected(attempt);
    if (isWatched === attempt.isWatched) continue;
    if (desk.putsOff(`advance ${group}`)) return;
    desk.changeAttempt(attempt, { isWatched });
    countAnew(desk, attempt, isWatched ? desk.settings(group).timeoutMs : null);
  }
}

function countAnew(desk: Desk, attempt: Attempt, timeoutMs: number | null): void {
  desk.wake(`stuck ${attempt.token}`, timeoutMs);
  if (attempt.cause === "stuck") recover(desk, attempt);
}

/** The alarm is set again: the stream may be paused, or questioned for something else, just now. */
export function timeOut(desk: Desk, attempt: Attempt, cause: "silence" | "stuck"): void {
  const { timeoutMs } = desk.settings(attempt.group);
  desk.wake(`${cause} ${attempt.token}`, timeoutMs);
  const message = cause === "silence" ? `no heartbeat for ${timeoutMs} ms` : describeStuck(desk, attempt);
  question(desk, attempt, { cause, message });
}

function describeStuck(desk: Desk, { group, isReceiving }: Attempt): string {
  const { timeoutMs, requireProgress } = desk.settings(group);
  const stuck = `no progress for ${timeoutMs} ms`;
  if (isReceiving) return `${stuck} while it waits for a message that no stream can send`;
  return requireProgress ? stuck : `${stuck} while others wait for it`;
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
