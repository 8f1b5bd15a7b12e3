/**
 * Workstreams: parallel work that converges. Streams are in groups, run as tasks of the board, and are watched by a guardian.
 *
 * WG1. A stream has at most one attempt, and only what that one says counts.
 * WG2. A stream begins only when all its dependencies have results; in a group that has fallen back, only when no other one runs.
 * WG3. No more of a resource is granted than there is; a file has one writer, or readers.
 * WG4. A barrier publishes all results and files, or none.
 * WG5. The guardian ends no attempt that it has not asked first. The loss of a worker costs no retry.
 * WG6. A group needs no particular process: it goes on as long as there are workers.
 * WG7. A durable message reaches every attempt of its stream until one has saved after reading it.
 * WG8. What follows for many streams at once is spread over several decisions, so that none holds up the log for long.
 */
import type { Effects, LogMachine } from "../state/log-machine.js";
import { unknownRequest } from "../state/unknown-request.js";
import { beat, begin, endAttempt, endTask, loseAttempt, save } from "./attempts.js";
import { attend, choreOf, handOut } from "./chores.js";
import { advance, callCheckpoint, endGroup, endMerge, retryMerge, stopGroup } from "./convergence.js";
import { type Attempt, clip, Desk, type Group } from "./desk.js";
import { watchHolders } from "./expectations.js";
import { endGrace, endPatience, forgive, recover, timeOut, watchDeadlocks } from "./guardian.js";
import { closeMailboxes, receive, send } from "./mail.js";
import { refuse, refuseUnknownStream, unknownGroup } from "./refusals.js";
import { findGroup, openGroup, register, removeGroup } from "./registration.js";
import type {
  FieldsOf,
  Refused,
  WorkstreamAnswer,
  WorkstreamNotice,
  WorkstreamRequest,
  WorkstreamsOptions,
} from "./requests.js";
import { demand, grantWaiting, release } from "./resources.js";
import { postponeRemoval } from "./retention.js";
import { contentionsOf, describeGroup, eventsOf } from "./views.js";

type Outcome = WorkstreamAnswer | Refused;

export const WORKSTREAMS_LIMITS: Required<WorkstreamsOptions> = {
  groupsMax: 1_000,
  streamsMax: 256,
  valueBytesMax: 65_536,
  messagesMax: 1_000,
  grantsMax: 2_000,
  eventsMax: 1_000,
  endedMs: 3_600_000,
  failedMs: 604_800_000,
};

const NOBODY = { lease: "", caller: null };

/** `logProcess` identifies the process whose memory holds the log, if one does. */
export function createWorkstreams(
  options: WorkstreamsOptions = {},
  logProcess?: string,
): LogMachine<WorkstreamRequest, WorkstreamAnswer, WorkstreamNotice> {
  const failedMs = options.failedMs ?? options.endedMs ?? WORKSTREAMS_LIMITS.failedMs;
  const limits = { ...WORKSTREAMS_LIMITS, ...options, failedMs };
  return {
    name: "workstreams",
    version: 1,
    // The last result publishes all streams of its group (WG4).
    maySpanRecords: true,
    decide: (tables, proposal, facts) => {
      const desk = new Desk(tables, { facts, limits, asker: proposal });
      const answer = decide(desk, proposal.request, logProcess);
      return isRefused(answer) ? answer : { ...settle(desk), answer };
    },
    left: (tables, lease, facts) => settle(leave(new Desk(tables, { facts, limits, asker: NOBODY }), lease)),
    rang: (tables, key, facts) => settle(ring(new Desk(tables, { facts, limits, asker: NOBODY }), key)),
  };
}

function isRefused(outcome: Outcome): outcome is Refused {
  return typeof outcome === "object" && outcome !== null && "refusal" in outcome;
}

/** Draws the consequences until there are no more. */
function settle(desk: Desk): Effects<WorkstreamNotice> {
  while (desk.haveDemandsChanged || desk.touched.size > 0) {
    if (desk.haveDemandsChanged) {
      desk.haveDemandsChanged = false;
      grantWaiting(desk);
      watchDeadlocks(desk);
      watchHolders(desk);
    }
    for (const group of Array.from(desk.touched)) {
      advance(desk, group);
      desk.touched.delete(group);
    }
  }
  return desk.effects;
}

function decide(desk: Desk, request: WorkstreamRequest, logProcess: string | undefined): Outcome {
  switch (request.type) {
    case "worker.attend":
      attend(desk, desk.asker.lease, request.types);
      return null;
    case "chore.done":
      return endChore(desk, request);
    case "group.open":
      return openGroup(desk, request);
    case "group.find":
      return findGroup(desk, request.name);
    case "group.list":
      return desk.values<Group>("groups").map(({ name, state, sinceMs }) => ({ name, state, sinceMs }));
    case "stream.begin":
      return begin(desk, request, logProcess);
    case "group.register":
    case "group.seal":
    case "group.cancel":
    case "group.retryMerge":
    case "group.remove":
    case "group.wait":
    case "group.describe":
    case "group.contentions":
    case "group.events":
    case "group.read":
    case "group.send":
      return decideOfGroup(desk, request);
    case "attempt.beat":
    case "attempt.save":
    case "attempt.end":
    case "attempt.demand":
    case "attempt.release":
    case "attempt.send":
    case "attempt.receive":
      return decideOfAttempt(desk, request);
    default:
      return unknownRequest(request, "workstreams");
  }
}

function decideOfGroup(desk: Desk, request: Extract<WorkstreamRequest, { readonly group: string }>): Outcome {
  const { group } = request;
  if (desk.get("groups", group) === undefined)
    return request.type === "group.remove" ? null : unknownGroup("for this handle");
  switch (request.type) {
    case "group.register":
      return register(desk, group, request.streams);
    case "group.seal":
      if (!desk.group(group).isSealed) desk.changeGroup(group, { isSealed: true });
      return null;
    case "group.cancel": {
      const message = clip(
        `${request.by ?? desk.asker.caller ?? "an unknown caller"} cancelled the group${request.reason && `: ${request.reason}`}`,
      );
      stopGroup(desk, group, { state: "cancelled", message });
      return null;
    }
    case "group.retryMerge":
      return retryMerge(desk, request);
    case "group.remove":
      return removeGroup(desk, group);
    case "group.wait":
      return wait(desk, request);
    case "group.describe":
      return describeGroup(desk, group);
    case "group.contentions":
      return contentionsOf(desk, group);
    case "group.events":
      return eventsOf(desk, group, request.after);
    case "group.read":
      return (
        refuseUnknownStream(desk, group, request.stream) ?? {
          value: desk.get(`${request.what} ${group}`, request.stream),
        }
      );
    case "group.send":
      return send(desk, { group, id: null }, request);
    default:
      return request satisfies never;
  }
}

function decideOfAttempt(
  desk: Desk,
  request: Extract<WorkstreamRequest, { readonly type: `attempt.${string}` }>,
): Outcome {
  const attempt = desk.attempt(request.token);
  if (attempt?.lease !== desk.asker.lease) {
    return refuse("STALE_TOKEN", `the attempt with token ${request.token} has ended, so its requests are rejected`); // WG1
  }
  switch (request.type) {
    case "attempt.beat":
      return beat(desk, attempt, request);
    case "attempt.save":
      return save(desk, attempt, request);
    case "attempt.end":
      return endAttempt(desk, attempt, request);
    case "attempt.demand":
      return demand(desk, attempt, request);
    case "attempt.release":
      release(desk, attempt, request.id);
      // Whoever gives something back is not blocked as a whole: its time starts anew.
      if (attempt.cause === "deadlock") recover(desk, attempt);
      forgive(desk, attempt);
      return null;
    case "attempt.send":
      return send(desk, attempt, request);
    case "attempt.receive":
      return receive(desk, attempt, request);
    default:
      return request satisfies never;
  }
}

function wait(desk: Desk, { group, counter, after }: FieldsOf<"group.wait">): boolean {
  if (desk.count(group, counter) > after || desk.group(group).state !== "running") return true;
  desk.set(`waits ${counter} ${group}`, desk.asker.lease, true);
  return false;
}

function endChore(desk: Desk, done: FieldsOf<"chore.done">): null {
  const given = choreOf(desk, done.id);
  if (given?.lease !== desk.asker.lease) return null;
  const { chore } = given;
  if (chore.kind === "run") endTask(desk, done.id, done.error);
  desk.delete("chores", done.id);
  if (chore.kind === "merge") endMerge(desk, chore, done);
  if (chore.kind === "tidy") endGroup(desk, chore.group);
  return null;
}

function leave(desk: Desk, lease: string): Desk {
  attend(desk, lease, []); // WG6
  for (const attempt of desk.values<Attempt>("attempts")) {
    if (attempt.lease === lease && !desk.putsOff(`left ${lease}`)) loseAttempt(desk, attempt);
  }
  return desk;
}

function expire(desk: Desk, group: string): void {
  if (!postponeRemoval(desk, group)) removeGroup(desk, group);
}

function ring(desk: Desk, key: string): Desk {
  const [what, id = ""] = key.split(" ");
  if (what === "checkpoint") callCheckpoint(desk, id);
  else if (what === "advance") desk.touched.add(id);
  else if (what === "left") leave(desk, key.slice("left ".length));
  else if (what === "chores") handOut(desk);
  else if (what === "grants") desk.haveDemandsChanged = true;
  else if (what === "unread") closeMailboxes(desk, []);
  else if (what === "forget") expire(desk, id);
  else if (what === "silence") timeOut(desk, desk.attempt(Number(id)) as Attempt, what);
  else if (what === "stuck") endPatience(desk, desk.attempt(Number(id)) as Attempt);
  else endGrace(desk, desk.attempt(Number(id)) as Attempt);
  return desk;
}
