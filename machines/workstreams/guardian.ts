/**
 * The guardian's ladder: ask the stream (soft), end it and try again (hard), run one stream at a time (sequential).
 *
 * All its times are alarms, which a new host counts anew: the time without a host is held against nobody.
 */
import { type HandlerFailure, outcomeOf } from "../state/handler-outcome.js";
import { withdrawTask } from "./chores.js";
import type { Attempt, Desk, StreamName } from "./desk.js";
import { type Expectation, expectationsIn, isListening } from "./expectations.js";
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
  // One that works while it listens may yet send what the others wait for.
  for (const each of isListening(attempt) ? desk.attempts(attempt.group).filter(isListening) : [attempt]) {
    if (each.watch === "on") countAnew(desk, each, timeoutMs);
    else forgive(desk, each);
  }
  if (!attempt.isPolling && attempt.isRetrying !== true) return;
  desk.changeAttempt(attempt, { isPolling: false, isRetrying: false });
  desk.touched.add(attempt.group);
}

/** Keeps an alarm for each attempt of which progress is expected. */
export function watchProgress(desk: Desk, group: string): void {
  const expectationOf = expectationsIn(desk, group);
  for (const attempt of desk.attempts(group)) {
    const watch = nextWatch(desk, attempt, expectationOf(attempt));
    if (watch === attempt.watch) continue;
    if (desk.putsOff(`advance ${group}`)) return;
    changeWatch(desk, attempt, watch);
  }
}

/** Whoever gives up a wait may be about to wait again: the time of those that it waited for goes on. */
function nextWatch(desk: Desk, { watch }: Attempt, expectation: Expectation): Attempt["watch"] {
  if (expectation !== "nothing") return expectation === "progress" ? "on" : "off";
  if (watch !== "on") return watch;
  return desk.isWaitGivenUp ? "lapsed" : "off";
}

function changeWatch(desk: Desk, attempt: Attempt, watch: Attempt["watch"]): void {
  desk.changeAttempt(attempt, { watch });
  if (watch === "off") countAnew(desk, attempt, null);
  else if (attempt.watch === "off" || watch === "overdue")
    desk.wake(`stuck ${attempt.token}`, desk.settings(attempt.group).timeoutMs);
  else if (attempt.watch === "overdue") timeOut(desk, attempt, "stuck");
}

/** A wait that was given up is held against it no longer. */
export function forgive(desk: Desk, attempt: Attempt): void {
  if (attempt.watch === "lapsed" || attempt.watch === "overdue") changeWatch(desk, attempt, "off");
}

function countAnew(desk: Desk, attempt: Attempt, timeoutMs: number | null): void {
  desk.wake(`stuck ${attempt.token}`, timeoutMs);
  if (attempt.cause === "stuck") recover(desk, attempt);
}

/** It is asked only while it is waited for. */
export function endPatience(desk: Desk, attempt: Attempt): void {
  if (attempt.watch === "on") timeOut(desk, attempt, "stuck");
  else changeWatch(desk, attempt, attempt.watch === "lapsed" ? "overdue" : "off");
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

/** An attempt has failed or snoozed: a retry follows, or the fallback, or nothing. */
export function retry(desk: Desk, name: StreamName, error: HandlerFailure): void {
  const { hasDefaultRetries } = desk.group(name.group);
  const whyCounted = hasDefaultRetries === undefined ? "release 0.5.0 or earlier has opened the group" : undefined;
  const outcome = outcomeOf({ type: "threw", error }, { countsSnoozes: hasDefaultRetries !== true, whyCounted });
  const dueMs = error.retryAfterMs === undefined ? null : desk.facts.nowMs + error.retryAfterMs;
  desk.changeStream(name, { dueMs });
  if (outcome.type !== "failed") return desk.move(name, "stream.returned", error.message);
  const { message, isFinal = false } = outcome.error;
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
