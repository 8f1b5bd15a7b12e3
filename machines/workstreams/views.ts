/** How groups stand, for people: everything that waits says what for. */
import { spokenDuration } from "../state/spoken-duration.js";
import { choreOf } from "./chores.js";
import { lateForCheckpoint } from "./convergence.js";
import { type Attempt, type Beat, clip, type Desk, type Stream } from "./desk.js";
import type { Demand } from "./holdings.js";
import type { AnswerTo, Contender, Contention, GroupEvent, GroupStatus, WorkstreamStatus } from "./requests.js";
import { demandsOf, describeShares } from "./resources.js";
import { keptFilesOf } from "./retention.js";
import { hasResult, isLost } from "./workstream.js";

const EVENTS_PAGE = 200;

export function describeGroup(desk: Desk, group: string): GroupStatus {
  const { name, state, sinceMs, isSequential, conflicts } = desk.group(group);
  const waits = demandsOf(desk).filter(({ granted }) => granted === null);
  const keptFiles = keptFilesOf(desk, group);
  return {
    name,
    state,
    sinceMs,
    isSequential,
    conflicts,
    ...(keptFiles !== undefined && { keptFiles }),
    convergence: desk.settings(group).convergence,
    convergences: desk.count(group, "convergences"),
    explanation: clip(explainGroup(desk, group)),
    streams: desk.streams(group).map((stream) => describeStream(desk, stream, waits)),
  };
}

function explainGroup(desk: Desk, group: string): string {
  const { state, ending, merging, isTidying, isCheckpointDue, isSequential } = desk.group(group);
  if (state !== "running") return ending?.message ?? "all its streams have converged";
  if (merging !== null) return "it waits for a worker of its streams to merge their files";
  if (isTidying) return "it waits for a worker of its streams to remove their workspaces";
  const late = isCheckpointDue ? lateForCheckpoint(desk, group) : [];
  if (late.length > 0) return `its checkpoint waits for ${late.join(", ")}`;
  const missing = desk.streams(group).filter((stream) => !hasResult(stream) && !isLost(stream));
  if (missing.length === 0) return "it is open for more streams until converge() is called";
  const pace = isSequential ? "; it runs one stream at a time, since one has used up its retries" : "";
  return `it waits for ${missing.map((stream) => `${stream.id} (${stream.state})`).join(", ")}${pace}`;
}

function explainRetry({ state, failures, message }: Stream): string {
  if (failures === 0 || (state !== "pending" && state !== "queued")) return "";
  return `; failed attempts: ${failures}${message === "" ? "" : `, the last: ${message}`}`;
}

function describeStream(desk: Desk, stream: Stream, waits: readonly Demand[]): WorkstreamStatus {
  const { group, id, state, sinceMs, failures, task, token } = stream;
  return {
    id,
    state,
    sinceMs,
    failures,
    task,
    explanation: clip(explainStream(desk, stream, waits) + explainRetry(stream)),
    worker: desk.attempt(token)?.worker ?? null,
    heardMs: null,
    ...(desk.get(`beats ${group}`, id) as Beat | undefined),
    hasPartial: !hasResult(stream) && desk.get(`partial ${group}`, id) !== undefined,
  };
}

function explainStream(
  desk: Desk,
  { group, state, message, dependencies, task, token, type }: Stream,
  waits: readonly Demand[],
): string {
  switch (state) {
    case "pending": {
      const missing = dependencies.filter((id) => !hasResult(desk.stream({ group, id })));
      return `it waits for ${missing.join(", ") || "its turn"}`;
    }
    case "queued":
      return `it waits for a worker with a handler ${type}${choreOf(desk, task)?.lease === null ? ": no node works on workstreams" : ""}`;
    case "running": {
      const wait = waits.find((each) => each.token === token);
      if (wait !== undefined) return `it waits for ${describeShares(wait.shares)}`;
      const { isReceiving = false, watch } = desk.attempt(token) ?? {};
      if (!isReceiving) return "its handler is at work";
      const limit = `the guardian wakes after ${spokenDuration(desk.settings(group).timeoutMs)} of that`;
      return watch === "on" ? `it waits for a message that no stream can send now: ${limit}` : "it waits for a message";
    }
    case "questioned":
      return `the guardian waits for its answer: ${message}`;
    case "paused":
      return "it waits for the others at the checkpoint";
    case "arrived":
      return "it has its result, which has not converged";
    case "converged":
      return "it has converged";
    default:
      return message;
  }
}

/** What is waited for, where a stream of this group holds it or waits. */
export function contentionsOf(desk: Desk, group: string): readonly Contention[] {
  const all = new Map<string, { resource: string; holders: Contender[]; waiters: Contender[] }>();
  const own = new Set<string>();
  for (const { token, shares, sinceMs, granted } of demandsOf(desk)) {
    const attempt = desk.attempt(token) as Attempt;
    for (const { key, name, mode, wanted } of shares) {
      const contention = all.get(key) ?? { resource: name, holders: [], waiters: [] };
      const amount = mode ?? granted?.amounts[name] ?? wanted;
      contention[granted === null ? "waiters" : "holders"].push({
        group: desk.group(attempt.group).name,
        stream: attempt.id,
        amount,
        sinceMs,
      });
      all.set(key, contention);
      if (attempt.group === group) own.add(key);
    }
  }
  return Array.from(all).flatMap(([key, contention]) =>
    own.has(key) && contention.waiters.length > 0 ? [contention] : [],
  );
}

export function eventsOf(desk: Desk, group: string, after: number): AnswerTo<"group.events"> {
  const events = desk.values<GroupEvent>(`events ${group}`).filter(({ number }) => number > after);
  return { events: events.slice(0, EVENTS_PAGE), hasEnded: desk.group(group).state !== "running" };
}
