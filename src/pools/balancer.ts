/**
 * Takes the calls for a pool's path and gives each to a member. It belongs to the pool's parent: calls need no message to get
 * here, and those that wait outlast a restart of the pool's node.
 *
 * PB1. A call goes to another member only if it has certainly not started.
 * PB2. One id runs once, whichever member is chosen: a duplicate joins the call, or gets its outcome while that is kept.
 * PB3. Calls that wait for a member are bounded, keep their order, and are answered by their deadline.
 * PB4. While the parent stops, only calls are taken that work which has begun may need.
 * PB5. A waiting call is skipped only while enough others wait to fill the members' free places.
 *
 * The protocol's rules for a pool:
 *
 * 1. The pool sends a command to one member, with the same `commandId`, an empty `target`, `idempotent` false, and an
 *    origin that names the caller. It MUST NOT choose a member that is not ready, is suspect, has reported that it
 *    drains or leaves, or has answered `DRAINING`.
 * 2. Commands with the same value of the header `pool-key` SHOULD go to the same member. Commands without that header
 *    SHOULD go to the member with the fewest unanswered commands. If all members are busy, a nested command MAY go to
 *    the member that has its outer command. Calls that a handler makes SHOULD NOT inherit that header. A command that
 *    has timed out or was cancelled counts as unanswered until the member sends an answer without `handlerRuns`, or its
 *    session ends.
 * 3. A command goes to another member if it was never sent, if the member left gracefully without having begun it, or
 *    if it was answered `notStarted` with `DRAINING`, `UNAVAILABLE`, `NOT_READY`, `OVERLOADED`, `UNKNOWN_COMMAND` or
 *    `CONTRACT_MISMATCH`. When all ready members have rejected it, the last rejection is its outcome. A command that
 *    may have begun MUST NOT go to another member.
 * 4. A `commandId` that is in flight, or whose outcome is kept, is not sent to a member again, unless that outcome is
 *    `unknown` and the command is idempotent.
 * 5. Without a ready member, a command waits for one until its deadline, or is rejected with `NO_MEMBERS`.
 * 6. A pool that sends all commands to one active member at a time changes that member only when the member has no
 *    unanswered command and is not `suspect`.
 * 7. The pool forgets a member that has left or is dead, and that process may join again with the epoch that it has.
 *    The pool reports DEGRADED while it has fewer ready members than its minimum. It forwards its parent's shared
 *    document to the members under the same version number. When the pool ends, it sends its members
 *    `shutdown.leaving`, so they keep running. It sends them `shutdown.stop` only if its parent shuts the tree down.
 * 8. A parent that is stopping ends its pools after their last command. Until then, the pools accept commands only from
 *    the parent itself, from the subtree of a child that has not yet answered one of the parent's calls or questions, and
 *    from the children that end with the parent until their machines have come to rest. They reject
 *    other commands with `DRAINING`.
 *
 * Posts go to the same members, but in turn. With one active member, a pool gives the next one no post while the
 * previous one may still give posts back.
 */
import {
  type CallSink,
  completed,
  copyOutcome,
  type Outcome,
  refused,
  URGENT_CALLS_MAX,
  withRouteOffer,
} from "../tree/calls/call.js";
import { type CallContent, CANCELLED, CANCELLED_UNSENT, EXPIRED, type OutgoingCall } from "../tree/calls/call-entry.js";
import { crashesIn, executorLost } from "../tree/calls/crashes.js";
import { OutcomeCache } from "../tree/calls/outcome-cache.js";
import { Registry } from "../tree/calls/registry.js";
import { isReservedName, TICKET_REQUEST } from "../tree/protocol/direct.js";
import { lastToken, pathBelow, splitTarget } from "../tree/protocol/path.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import { LinkedSet } from "../base/linked-map.js";
import { rememberLatest } from "../base/remember-latest.js";
import type { Clock } from "../base/time/clock.js";
import { orderCall } from "../tree/node/children/call-order.js";
import type { Children } from "../tree/node/children/children.js";
import type { PoolEntrance } from "../tree/node/children/pool-entrance.js";
import type { NodeCore } from "../tree/node/core/core.js";
import type { ResolvedPoolOptions } from "./pool-options.js";
import type { Member } from "./member.js";
import type { Members, MembersPort } from "./members.js";
import { Attempt, type AttemptPort, PoolCall } from "./pool-call.js";
import { POOL_READY, POOL_STATUS, type PoolStatus } from "./pool-status.js";
import { Deadlines, type DeadlinesPort } from "../tree/calls/deadlines.js";
import { LoadShedder } from "../tree/calls/load-shedder.js";
import { noteOverload } from "../tree/node/core/overload.js";

/** Refusals that say something of the member, not of the call. The last two are what an older version of the user's code says during a deploy. */
export const FOR_ANOTHER: ReadonlySet<Outcome["code"]> = new Set<Outcome["code"]>([
  "DRAINING",
  "UNAVAILABLE",
  "NOT_READY",
  "OVERLOADED",
  "UNKNOWN_COMMAND",
  "CONTRACT_MISMATCH",
]);

const NOBODY: readonly Member[] = [];

/** Answers the ticket requests of a direct pool. */
export interface TicketSource {
  answer(request: CallContent): Outcome;
}

interface PoolParent extends Pick<MembersPort, "core" | "children"> {
  readonly ending: { readonly departure: { readonly isSettling: boolean } };
  readonly owned: { stopsInOrder(id: string): boolean };
}

export class Balancer implements PoolEntrance, AttemptPort, DeadlinesPort {
  /** Of the pool's node; null while none runs. */
  members: Members | null = null;
  /** Of the node of a direct pool; null while none runs. */
  tickets: TicketSource | null = null;
  readonly caller: string;
  readonly path: string;
  readonly options: ResolvedPoolOptions;
  readonly #parent: PoolParent;
  /** Of the pool's parent. */
  readonly #core: NodeCore;
  readonly #children: Children;
  readonly #id: string;
  readonly #calls = new Registry<PoolCall>();
  /** Of those, what no member has, oldest first. */
  readonly #waiting = new LinkedSet<PoolCall>();
  readonly #outcomes: OutcomeCache;
  /** By the id of an idempotent call, the boot id of the last member that was lost with it. */
  readonly #lostBoots = new Map<string, string>();
  readonly #deadlines = new Deadlines(this);
  readonly #shedder = new LoadShedder();
  #isPumping = false;

  constructor(parent: PoolParent, path: string, options: ResolvedPoolOptions) {
    const { core, children } = parent;
    this.#parent = parent;
    this.#core = core;
    this.#children = children;
    this.caller = core.path;
    this.path = path;
    this.#id = lastToken(path);
    this.options = options;
    this.#outcomes = new OutcomeCache(core.options.outcomesMax, core.options.outcomesMaxBytes);
  }

  orderCall(content: CallContent): number {
    const link = this.#children.get(this.#id);
    return link === undefined ? 0 : orderCall(this.#children, link, content);
  }

  get clock(): Clock {
    return this.#core.options.clock;
  }

  get size(): number {
    return this.#calls.size;
  }

  get waiting(): LinkedSet<PoolCall> {
    return this.#waiting;
  }

  get memberLinks(): PoolEntrance["memberLinks"] {
    return this.members?.links ?? [];
  }

  get readyCount(): number {
    return this.members?.ready.length ?? 0;
  }

  submit(call: OutgoingCall): void {
    if (call.content.name === POOL_STATUS) return call.sink.settle(this.#status(), call.id);
    if (call.content.name === TICKET_REQUEST) return call.sink.settle(this.#ticket(call.content), call.id);
    if (mayComeTwice(call) && this.#isKnown(call)) return; // PB2
    if (this.#core.isLeaving && !this.#mayBeNeeded(call)) {
      return call.sink.settle(refused("DRAINING", `${this.caller} is stopping`), call.id); // PB4
    }
    const entry = new PoolCall(call);
    if (this.#waiting.size > 0) this.#pump();
    this.#calls.add(call.id, entry);
    if (this.#place(entry)) return;
    const { size } = this.#waiting;
    if (size < this.#core.options.linkQueueMax + (call.content.urgent ? URGENT_CALLS_MAX : 0)) return this.#wait(entry);
    this.#finish(entry, refused("OVERLOADED", `${size} calls already wait: ${this.#obstacle()}`)); // PB3
  }

  cancel(id: string, _target: string, sink: CallSink): void {
    const entry = this.#calls.get(id);
    const caller = entry?.callers.find((each) => each.sink === sink);
    if (entry === undefined || caller === undefined) return;
    if (entry.isShared) return entry.part(caller, CANCELLED);
    entry.isCancelled = true;
    if (entry.attempt === null) this.#finish(entry, CANCELLED_UNSENT);
    else entry.attempt.cancel();
  }

  answered(entry: PoolCall, member: Member, outcome: Outcome): void {
    // Its callers were answered before.
    if (entry.attempt === null) return this.#pump();
    entry.attempt = null;
    this.#measure(entry, outcome);
    const isForAnother = outcome.status === "notStarted" && FOR_ANOTHER.has(outcome.code); // PB1
    if (isForAnother && !entry.isCancelled) this.#placeAgain(entry, member, outcome);
    else if (crashesIn(outcome) > 0) this.#finishLost(entry, member, outcome);
    else this.#finish(entry, outcome);
    if (this.#waiting.size > 0) this.#pump();
  }

  slotFreed(): void {
    this.#pump();
  }

  reconsider(): void {
    for (const entry of Array.from(this.#waiting)) if (this.#waiting.has(entry)) this.#place(entry);
  }

  close(why: string, crashes = 0): void {
    for (const entry of Array.from(this.#calls.values())) {
      const lost = entry.attempt === null ? refused("UNAVAILABLE", why) : executorLost(why, crashes);
      this.#finish(entry, lost);
    }
    this.#deadlines.stop();
  }

  pendingIds(): Iterable<string> {
    return Array.from(this.#calls.values(), ({ call }) => call.id);
  }

  dueAtMs(id: string): number {
    const entry = this.#calls.get(id);
    return entry?.callers.reduce((atMs, caller) => Math.min(atMs, expiryOf(entry, caller)), Infinity) ?? Infinity;
  }

  expire(id: string, nowMs: number): void {
    const entry = this.#calls.get(id) as PoolCall;
    for (const caller of entry.callers) {
      if (expiryOf(entry, caller) > nowMs) continue;
      if (entry.isShared) entry.part(caller, EXPIRED);
      else {
        const outcome = entry.attempt === null ? refused("DEADLINE_EXCEEDED", this.#obstacle()) : EXPIRED;
        this.#measure(entry, outcome);
        this.#finish(entry, outcome);
      }
    }
  }

  /** Learns from the outcome of a call that has waited. A pool without members is not overloaded. */
  #measure({ waited, placedAtMs }: PoolCall, { status, code }: Outcome): void {
    if (waited === undefined || this.readyCount === 0 || this.options.callsPerMemberMax === Infinity) return;
    const nowMs = this.clock.now();
    const ranMs = nowMs - (placedAtMs ?? nowMs);
    if (status === "completed" || status === "failed") return this.#shedder.took(waited.name, ranMs, nowMs);
    if (code !== "DEADLINE_EXCEEDED" && code !== "CANCELLED") return;
    // A relayed call expires in the queue some time before its deadline.
    const call = code === "CANCELLED" ? waited : { ...waited, deadlineAtMs: nowMs };
    if (!isReservedName(call.name) && this.#shedder.aborted(call, ranMs, nowMs)) this.#noteOverload(call.name);
  }

  /** Rejects a waiting call that could not finish in time. Returns whether it did. */
  #skip(entry: PoolCall, candidates: readonly Member[]): boolean {
    const { waited, isShared } = entry;
    const { callsPerMemberMax } = this.options;
    const freePlaces = candidates.reduce((sum, { load }) => sum + Math.max(0, callsPerMemberMax - load), 0);
    if (waited === undefined || isShared || this.#waiting.size <= freePlaces) return false; // PB5
    if (!this.#shedder.skips(waited, this.clock.now())) return false;
    const why = `the pool ${this.path} is overloaded, and the call has too little time left`;
    this.#finish(entry, refused("DEADLINE_EXCEEDED", why));
    this.#noteOverload(waited.name);
    return true;
  }

  #noteOverload(name: string): void {
    const remedy = "add members, raise callsPerMemberMax, or call less often";
    noteOverload(this.#core, { target: this.path, name, remedy });
    this.members?.overloaded();
  }

  /** It comes from the parent itself, from a branch that owes an answer, or from its own machines before they stop. */
  #mayBeNeeded({ content: { origin } }: OutgoingCall): boolean {
    const from = pathBelow(this.caller, origin?.caller ?? this.caller);
    const link = from === null ? undefined : this.#children.get(splitTarget(from).childId);
    if (link === undefined) return from === "";
    return link.owesAnswers || (this.#parent.ending.departure.isSettling && this.#parent.owned.stopsInOrder(link.id));
  }

  #isKnown(call: OutgoingCall): boolean {
    const entry = this.#calls.get(call.id);
    if (entry !== undefined) {
      entry.join(call);
      if (entry.attempt !== null) call.sink.sent?.();
      this.#deadlines.cover(entry.call.id, expiryOf(entry, call));
      return true;
    }
    const outcome = this.#outcomes.get(call.id);
    if (outcome === undefined || (outcome.status === "unknown" && call.content.idempotent)) return false;
    call.sink.settle(outcome, call.id);
    return true;
  }

  /** Gives a call to a member, or answers it. Returns false if it has to wait. */
  #place(entry: PoolCall): boolean {
    const { members } = this;
    const { content } = entry.call;
    const candidates = content.name === POOL_READY ? NOBODY : (members?.candidates(entry.refusers) ?? NOBODY);
    if (members === null || candidates.length === 0) return this.#answerItself(entry);
    const member = members.choose(candidates, entry.call);
    if (member === undefined) return false;
    if (entry.waited !== undefined) {
      if (this.#skip(entry, candidates)) return true;
      entry.placedAtMs = this.clock.now();
    } else if (this.#waiting.size === 0) this.#shedder.caughtUp();
    if (this.#waiting.size > 0) this.#waiting.delete(entry);
    entry.attempt = new Attempt(this, entry, members, member);
    entry.attempt.start();
    return true;
  }

  #placeAgain(entry: PoolCall, member: Member, refusal: Outcome): void {
    // A link ends its calls before it tells that it has closed.
    if (member.link.isOpen && member.isReady && !member.isUnreachable) {
      (entry.refusers ??= new Set()).add(member);
      entry.refusal = refusal;
    } else this.members?.changed();
    if (!this.#place(entry)) this.#wait(entry);
  }

  /** The caller adds up crashes. If the member that was lost before has returned, this loss takes the place of that one. */
  #finishLost(entry: PoolCall, { boot }: Member, outcome: Outcome): void {
    const { id, content } = entry.call;
    if (!content.idempotent) return this.#finish(entry, outcome);
    const earlier = this.#lostBoots.get(id);
    rememberLatest(this.#lostBoots, id, boot, this.#core.options.outcomesMax);
    const hasReturned = earlier !== undefined && (earlier === boot || this.members?.has(earlier) === true);
    this.#finish(entry, hasReturned ? executorLost(outcome.message, 0) : outcome);
  }

  #answerItself(entry: PoolCall): boolean {
    const outcome = this.#ownAnswer(entry);
    if (outcome !== null) this.#finish(entry, outcome);
    return outcome !== null;
  }

  /** To a call that no member can have now; null if it is to wait. */
  #ownAnswer({ call, refusal, refusers }: PoolCall): Outcome | null {
    const { isLeaving, isOver, path } = this.#core;
    const stopping =
      isLeaving || isOver ? refused("UNAVAILABLE", `${path} is stopping, and ${this.#obstacle()}`) : null;
    if (call.content.name === POOL_READY) return this.readyCount >= this.options.membersMin ? this.#status() : stopping;
    if (this.members?.awaitsUnreachable(refusers) === true) return null;
    if (this.readyCount > 0) return this.members?.candidates(null).length === 0 ? null : refusal;
    return this.options.whenEmpty === "refuse" ? refused("NO_MEMBERS", this.#obstacle()) : stopping;
  }

  #wait(entry: PoolCall): void {
    const { name, deadlineAtMs } = entry.call.content;
    entry.waited ??= { name, deadlineAtMs, timeoutMs: deadlineAtMs - this.clock.now() };
    this.#waiting.add(entry);
    for (const caller of entry.callers) this.#deadlines.cover(entry.call.id, expiryOf(entry, caller));
  }

  /** Places what waits, up to the first call that any member would do for, and none is free for. */
  #pump(): void {
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      for (const entry of this.#waiting) {
        if (!this.#place(entry) && entry.refusal === null && entry.call.content.name !== POOL_READY) return;
      }
    } finally {
      this.#isPumping = false;
    }
  }

  #finish(entry: PoolCall, outcome: Outcome): void {
    const { call } = entry;
    if (!this.#calls.delete(call.id)) return;
    if (this.#waiting.size > 0) this.#waiting.delete(entry);
    entry.attempt = null;
    // A user may give the id of a call that failed to the next one.
    const isKept = outcome.status === "completed" ? mayComeTwice(call) : outcome.status !== "notStarted";
    if (isKept) this.#outcomes.set(call.id, copyOutcome(outcome));
    entry.settle(this.#offersRoute(call.content) ? withRouteOffer(outcome) : outcome);
  }

  /** The parent's own calls pass no other node anyway. */
  #offersRoute({ name, origin }: CallContent): boolean {
    return this.options.direct && origin !== null && origin.caller !== this.caller && !isReservedName(name);
  }

  #ticket(request: CallContent): Outcome {
    if (!this.options.direct) return refused("UNKNOWN_COMMAND", `the pool ${this.path} is not direct`);
    return this.tickets?.answer(request) ?? refused("NOT_READY", this.#obstacle());
  }

  #status(): Outcome {
    const status: PoolStatus = {
      ready: this.readyCount >= this.options.membersMin,
      waiting: this.#waiting.size,
      members: this.members?.describe() ?? [],
      ...(this.options.direct && { direct: true }),
    };
    return completed(encodePayload(status, "status"));
  }

  /** Why calls wait, for people. */
  #obstacle(): string {
    const { path, readyCount, options } = this;
    if (this.members === null) return this.#core.outage || `the pool ${path} does not run`;
    if (readyCount >= options.membersMin) return `no member of the pool ${path} is free`;
    const lack = `the pool ${path} has ${readyCount} of ${options.membersMin} members ready`;
    return this.#core.outage || `${lack}: start nodes at memberPath("${path}"), or see why theirs are not ready`;
  }
}

/** Unless the pool's parent has just made its id: one that was passed on, or given by a user. */
function mayComeTwice({ content }: OutgoingCall): boolean {
  return content.key !== null;
}

/** A relay must tell in time that a call has not started. */
function expiryOf({ attempt }: PoolCall, { content }: OutgoingCall): number {
  return attempt === null ? (content.sendUntilMs ?? content.deadlineAtMs) : content.deadlineAtMs;
}
