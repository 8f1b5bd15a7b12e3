/** One run of a stream's handler: how it begins, what it saves, how it ends. */
import { choreOf, withdrawTask } from "./chores.js";
import type { Attempt, Beat, Desk, Stream, StreamName } from "./desk.js";
import { abort, hear, recover, retry } from "./guardian.js";
import { dropMail } from "./mail.js";
import { refuseLarge } from "./refusals.js";
import {
  type AttemptEnd,
  type Briefing,
  type Delivery,
  type FieldsOf,
  hasWorkspaces,
  type Refused,
} from "./requests.js";
import { release } from "./resources.js";

const FRESH_ATTEMPT = {
  isReceiving: false,
  isPolling: false,
  isInTheWay: false,
  watch: "off",
  cause: null,
  hasProgressed: false,
  verdict: null,
} as const;

export function begin(
  desk: Desk,
  { task, token, supply }: FieldsOf<"stream.begin">,
  logProcess?: string,
): Briefing | null {
  const stream = streamOfTask(desk, task);
  if (stream?.state !== "queued") return null; // WG1
  const { lease, caller: worker } = desk.asker;
  const attempt: Attempt = { ...FRESH_ATTEMPT, group: stream.group, id: stream.id, token, lease, worker, supply };
  desk.set("attempts", String(token), attempt);
  desk.changeStream(stream, { token });
  desk.move(stream, "stream.began", `attempt ${stream.failures + 1} at ${worker}`);
  beat(desk, attempt, { hasProgressed: true });
  const isOnDisk = logProcess !== undefined && hasWorkspaces(desk.settings(stream.group));
  return { ...briefingOf(desk, stream), ...(isOnDisk && { logProcess }) };
}

function streamOfTask(desk: Desk, task: string): Stream | null {
  const chore = choreOf(desk, task)?.chore;
  const stream =
    chore?.kind === "run" ? (desk.get(`streams ${chore.group}`, chore.stream) as Stream | undefined) : undefined;
  return stream?.task === task ? stream : null;
}

function briefingOf(desk: Desk, { group, id, failures, dependencies, saved }: Stream): Briefing {
  const { name, isCheckpointDue } = desk.group(group);
  const lineage = new Set([id]);
  for (const each of lineage)
    for (const dependency of desk.stream({ group, id: each }).dependencies) lineage.add(dependency);
  const deliveries = desk.deliveries(group).filter(({ stream }) => lineage.has(stream));
  const values = { input: desk.get(`input ${group}`, id), partial: desk.get(`partial ${group}`, id) };
  return {
    name,
    settings: desk.settings(group),
    attempt: failures + 1,
    dependencies,
    deliveries,
    saved,
    isCheckpointDue,
    ...values,
  };
}

export function beat(
  desk: Desk,
  attempt: Attempt,
  { status, hasProgressed }: Omit<FieldsOf<"attempt.beat">, "token">,
): null {
  keepStatus(desk, attempt, status);
  hear(desk, attempt, { hasProgressed });
  return null;
}

function keepStatus(desk: Desk, { group, id }: StreamName, status: unknown): void {
  const before = desk.get(`beats ${group}`, id) as Beat | undefined;
  desk.set(`beats ${group}`, id, { ...before, heardMs: desk.facts.nowMs, ...(status !== undefined && { status }) });
}

/** Partial result, files and the place in the mailbox are saved together: the next attempt goes on from all three. */
export function save(
  desk: Desk,
  attempt: Attempt,
  { partial, changes, read, isCheckpoint }: FieldsOf<"attempt.save">,
): boolean | Refused {
  const refused = refuseLarge(desk, "the partial result", partial);
  if (refused !== null) return refused;
  desk.set(`partial ${attempt.group}`, attempt.id, partial);
  desk.changeStream(attempt, { saved: changes });
  dropMail(desk, attempt, ({ number }) => number <= read);
  beat(desk, attempt, { hasProgressed: true });
  const { state } = desk.stream(attempt);
  if (!isCheckpoint || !desk.group(attempt.group).isCheckpointDue || state === "stopping" || state === "paused")
    return false;
  if (state === "questioned") recover(desk, attempt);
  deliver(desk, attempt, changes);
  desk.move(attempt, "stream.paused");
  return true;
}

function deliver(desk: Desk, name: StreamName, changes: string | null): void {
  desk.changeStream(name, { saved: null });
  if (changes !== null) desk.set(`deliveries ${name.group}`, changes, { stream: name.id, changes } satisfies Delivery);
}

export function endAttempt(
  desk: Desk,
  attempt: Attempt,
  { end, status }: Omit<FieldsOf<"attempt.end">, "token">,
): Refused | null {
  const refused = end.kind === "returned" ? refuseLarge(desk, "the result", end.result) : null;
  if (refused !== null) return refused;
  if (status !== undefined) keepStatus(desk, attempt, status);
  release(desk, attempt, "all");
  dropMail(desk, attempt, ({ isDurable }) => !isDurable);
  for (const alarm of ["silence", "stuck", "grace"]) desk.wake(`${alarm} ${attempt.token}`, null);
  desk.delete("attempts", String(attempt.token));
  desk.changeStream(attempt, { token: null });
  if (end.kind === "stopped" && attempt.verdict === null) interrupt(desk, attempt);
  else conclude(desk, attempt, end);
  return null;
}

/** Its lease has ended. If the guardian was ending it, that may have been for the silence of a dead worker (WG5). */
export function loseAttempt(desk: Desk, attempt: Attempt): void {
  const verdict = attempt.verdict === "retry" ? null : attempt.verdict;
  endAttempt(desk, { ...attempt, verdict }, { end: { kind: "stopped" } });
}

/** The board gives the same task to another worker, and counts how often (WG5). */
function interrupt(desk: Desk, attempt: Attempt): void {
  desk.move(attempt, "stream.interrupted", `its worker ${attempt.worker} has ended`);
  const isCrowded = desk.group(attempt.group).isSequential && desk.attempts(attempt.group).length > 0;
  if (!isCrowded && desk.stream(attempt).task !== null) return;
  withdrawTask(desk, attempt);
  desk.move(attempt, "stream.returned");
}

function conclude(desk: Desk, attempt: Attempt, end: AttemptEnd): void {
  const { verdict } = attempt;
  const { message } = desk.stream(attempt);
  if (end.kind === "stopped") withdrawTask(desk, attempt);
  else desk.changeStream(attempt, { task: null });
  if (verdict === "cancel") return desk.move(attempt, "stream.cancelled", message);
  if (end.kind !== "returned") {
    return retry(
      desk,
      attempt,
      end.kind === "threw" && verdict === null ? end : { message, isFinal: verdict === "fail" },
    );
  }
  desk.set(`result ${attempt.group}`, attempt.id, end.result);
  deliver(desk, attempt, end.changes);
  desk.move(attempt, "stream.arrived");
}

/** If its stream still needs the task, the board has given up on it, or somebody has ended it there. */
export function endTask(desk: Desk, task: string, error: string | null): void {
  const stream = streamOfTask(desk, task);
  if (stream === null) return;
  const attempt = desk.attempt(stream.token);
  desk.changeStream(stream, { task: null });
  if (attempt === undefined) desk.move(stream, error === null ? "stream.returned" : "stream.failed", error ?? "");
  else if (error !== null && attempt.verdict !== "cancel") abort(desk, attempt, { verdict: "fail", message: error });
}
