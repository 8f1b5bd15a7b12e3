/** What follows in a group from whatever has happened: which streams start, when they converge, when it ends. */
import { addChore, withdrawTask } from "./chores.js";
import { clip, type Desk, type Group, type Stream } from "./desk.js";
import { describeConflict } from "./file-changes.js";
import { abort, watchProgress } from "./guardian.js";
import { closeMailboxes } from "./mail.js";
import { refuse } from "./refusals.js";
import { type Chore, type FieldsOf, hasWorkspaces, type Refused } from "./requests.js";
import { waitingAttempts } from "./resources.js";
import { scheduleRemoval } from "./retention.js";
import { hasResult, isLost } from "./workstream.js";

/** Begins the message of a group whose merge has failed. The stored groups of release 0.5.0 have no other sign of that. */
export const MERGE_FAILED = "the files could not be merged";

export function advance(desk: Desk, group: string): void {
  if (desk.group(group).state !== "running" || desk.group(group).isTidying) return;
  const { ending } = desk.group(group);
  if (ending === null) startReady(desk, group);
  else cancelStreams(desk, group, ending.message);
  if (isConvergenceDue(desk, group)) converge(desk, group);
  watchProgress(desk, group);
  if (desk.group(group).merging === null && isAllDone(desk, group)) finish(desk, group);
}

function startReady(desk: Desk, group: string): void {
  const { isSequential } = desk.group(group);
  const streams = desk.streams(group);
  let isBusy = streams.some(({ state, token }) => state === "queued" || token !== null);
  const pending = streams.filter(({ state }) => state === "pending");
  // A stream that keeps snoozing must not take every turn.
  if (isSequential) pending.sort((left, right) => (left.dueMs ?? 0) - (right.dueMs ?? 0));
  for (const stream of pending) {
    if (desk.putsOff(`advance ${group}`)) return;
    const dependencies = stream.dependencies.map((id) => desk.stream({ group, id }));
    const lost = dependencies.find(isLost);
    if (lost !== undefined) desk.move(stream, "stream.cancelled", `its dependency ${lost.id} has no result`);
    if (!dependencies.every(hasResult) || (isSequential && isBusy)) continue; // WG2
    queue(desk, stream);
    isBusy = true;
  }
}

function queue(desk: Desk, stream: Stream): void {
  const { group, id, type, needs, failures, dueMs = null } = stream;
  const usualDelayMs = failures === 0 ? 0 : desk.settings(group).retryDelayMs;
  const delayMs = dueMs === null ? usualDelayMs : Math.max(0, Math.ceil(dueMs - desk.facts.nowMs));
  desk.changeStream(stream, {
    task: addChore(desk, { kind: "run", group, stream: id, type, needs, delayMs, isVoid: false }),
  });
  desk.move(stream, "stream.queued");
}

function isAllDone(desk: Desk, group: string): boolean {
  return desk.group(group).isSealed && desk.streams(group).every((stream) => hasResult(stream) || isLost(stream));
}

function isConvergenceDue(desk: Desk, group: string): boolean {
  const { merging, ending, isSealed, isCheckpointDue } = desk.group(group);
  const streams = desk.streams(group);
  if (merging !== null || ending !== null || !streams.some(({ state }) => state === "arrived" || state === "paused"))
    return false;
  const { convergence } = desk.settings(group);
  if (convergence === "barrier") return isSealed && streams.every(hasResult); // WG4
  return (
    convergence === "progressive" ||
    isAllDone(desk, group) ||
    (isCheckpointDue && lateForCheckpoint(desk, group).length === 0)
  );
}

/** Whoever waits for a resource or a message is excused: it may have to come from one that is paused. */
export function lateForCheckpoint(desk: Desk, group: string): readonly string[] {
  const waiting = waitingAttempts(desk);
  const working = desk.attempts(group).filter(({ token, isReceiving }) => !isReceiving && !waiting.has(token));
  return working.filter((attempt) => desk.stream(attempt).state !== "paused").map(({ id }) => id);
}

export function callCheckpoint(desk: Desk, group: string): void {
  desk.changeGroup(group, { isCheckpointDue: true });
  desk.note({ group }, "checkpoint.due");
  for (const attempt of desk.attempts(group)) desk.inform(attempt, { type: "checkpoint.due" });
}

function converge(desk: Desk, group: string, settings = desk.settings(group)): void {
  const merging = desk.streams(group).flatMap(({ id, state }) => (state === "arrived" ? [id] : []));
  desk.changeGroup(group, { merging, isCheckpointDue: false });
  if (settings.convergence === "checkpoint") desk.wake(`checkpoint ${group}`, null);
  if (!hasWorkspaces(settings)) publish(desk, group);
  else addChore(desk, { kind: "merge", group, settings, deliveries: desk.deliveries(group) });
}

export function endMerge(
  desk: Desk,
  { group, deliveries }: Extract<Chore, { kind: "merge" }>,
  { error, conflicts }: FieldsOf<"chore.done">,
): void {
  if (error === null && conflicts.length === 0) {
    for (const { changes } of deliveries) desk.delete(`deliveries ${group}`, changes);
    return publish(desk, group);
  }
  desk.changeGroup(group, { merging: null, conflicts });
  const why = error ?? conflicts.map(describeConflict).join("; ");
  stopGroup(desk, group, { state: "failed", message: clip(`${MERGE_FAILED}: ${why}`), isMergeFailure: true });
}

export function hasFailedMerge({ ending }: Group): boolean {
  return ending?.state === "failed" && (ending.isMergeFailure ?? ending.message.startsWith(MERGE_FAILED));
}

/** Reopens a group whose merge failed. Does nothing if the merge has been retried already. */
export function retryMerge(desk: Desk, { group, lastWins }: FieldsOf<"group.retryMerge">): Refused | null {
  const { name, state, ending } = desk.group(group);
  if (ending === null) return null;
  if (!hasFailedMerge(desk.group(group)))
    return refuse("MERGE_NOT_FAILED", `group ${name} has no merge to retry: ${ending.message}`);
  if (state === "running")
    return refuse("GROUP_RUNNING", `group ${name} is still stopping its streams; retry when converge() has rejected`);
  desk.changeGroup(group, { state: "running", ending: null, conflicts: [], sinceMs: desk.facts.nowMs });
  desk.delete("ended", group);
  desk.wake(`forget ${group}`, null);
  desk.note({ group }, "merge.retried");
  // A stream that the failure cancelled begins a new life cycle, with what it had saved.
  for (const stream of desk.streams(group).filter((each) => each.state === "cancelled"))
    desk.changeStream(stream, { state: "pending", message: "", sinceMs: desk.facts.nowMs });
  converge(desk, group, { ...desk.settings(group), ...(lastWins && { fileAccess: "shared_write" }) });
  return null;
}

function publish(desk: Desk, group: string): void {
  const { convergence, checkpointIntervalMs } = desk.settings(group);
  for (const id of desk.group(group).merging ?? []) desk.move({ group, id }, "stream.converged");
  desk.changeGroup(group, { merging: null });
  desk.note({ group }, "convergence.passed", `number ${desk.raise(group, "convergences")}`);
  if (convergence !== "checkpoint") return;
  for (const attempt of desk.attempts(group).filter((each) => desk.stream(each).state === "paused")) {
    desk.move(attempt, "stream.resumed");
    desk.inform(attempt, { type: "checkpoint.passed" });
  }
  // Nobody is questioned for a deadlock while paused.
  desk.haveDemandsChanged = true;
  desk.wake(`checkpoint ${group}`, checkpointIntervalMs);
}

/** The group ends when its handlers have, and a merge that is under way. */
export function stopGroup(desk: Desk, group: string, ending: NonNullable<Group["ending"]>): void {
  if (desk.group(group).state !== "running" || desk.group(group).ending !== null) return;
  desk.changeGroup(group, { ending, isSealed: true });
}

function cancelStreams(desk: Desk, group: string, message: string): void {
  for (const stream of desk.streams(group)) {
    const attempt = desk.attempt(stream.token);
    if (hasResult(stream) || isLost(stream) || attempt?.verdict === "cancel") continue;
    if (desk.putsOff(`advance ${group}`)) return;
    if (attempt !== undefined) abort(desk, attempt, { verdict: "cancel", message });
    else {
      withdrawTask(desk, stream);
      desk.move(stream, "stream.cancelled", message);
    }
  }
}

/** The files of a group that has not converged stay, for whoever wants to look at them. */
function finish(desk: Desk, group: string): void {
  const settings = desk.settings(group);
  if (!hasWorkspaces(settings) || !isWhole(desk.streams(group))) return endGroup(desk, group);
  desk.changeGroup(group, { isTidying: true });
  addChore(desk, { kind: "tidy", group, settings });
}

function isWhole(streams: readonly Stream[]): boolean {
  return streams.length > 0 && streams.every(({ state }) => state === "converged");
}

export function endGroup(desk: Desk, group: string): void {
  const streams = desk.streams(group);
  const failures = streams.flatMap(({ id, state, message }) =>
    state === "failed" ? [`${id} failed: ${message}`] : [],
  );
  const failed =
    failures.length === 0
      ? null
      : ({ state: "failed", message: clip(failures.join("; ")), isMergeFailure: false } as const);
  // A cancellation during the last merge came too late.
  const ending = isWhole(streams) ? null : (desk.group(group).ending ?? failed);
  const state = ending?.state ?? "converged";
  desk.changeGroup(group, { state, ending, sinceMs: desk.facts.nowMs });
  if (!hasFailedMerge(desk.group(group))) closeMailboxes(desk, streams); // WG7: retryMerge may run its streams again
  desk.note({ group }, `group.${state}`, ending?.message);
  desk.rouse(group, "convergences");
  desk.set("ended", group, true);
  desk.wake(`checkpoint ${group}`, null);
  desk.wake(`advance ${group}`, null);
  scheduleRemoval(desk, group);
}
