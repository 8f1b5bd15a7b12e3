/**
 * One call on a direct route, from its first member to its outcome.
 *
 * DD1. A call goes to another member, or to the tree, only if it has certainly not started.
 * DD2. After three rejections it goes through the tree, unless a member was overloaded: the tree would only add to that.
 */
import type { CallContent, OutgoingCall } from "../../tree/calls/call-entry.js";
import type { CallSink, Outcome } from "../../tree/calls/call.js";
import { executorLost } from "../../tree/calls/crashes.js";
import type { Ticket } from "../../tree/protocol/messages.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { FallbackReason } from "../../tree/node/options/activity.js";
import { FOR_ANOTHER } from "../balancer.js";
import type { Destination } from "../../tree/node/routing/way.js";
import type { CallerSession } from "./caller-session.js";
import type { RouteMember } from "./route-member.js";
import type { RouteMembers } from "./route-members.js";
import type { RouteTickets } from "./route-tickets.js";
import type { RoutableCall } from "../../tree/node/caller/shortcuts.js";
import { KEY_HEADER } from "../../tree/node/caller/call-key.js";

export interface DirectCallPort {
  readonly core: NodeCore;
  readonly tree: Destination;
  readonly members: RouteMembers;
  /** Notes that a call goes through the tree. */
  fallBack(call: RoutableCall, reason: FallbackReason): void;
}

const REJECTIONS_MAX = 3;

export class DirectCall implements OutgoingCall, CallSink {
  readonly id: string;
  target = "";
  readonly content: CallContent;
  isPooled = true;
  heir: OutgoingCall | null | undefined = undefined;
  readonly #port: DirectCallPort;
  readonly #call: RoutableCall;
  readonly #tickets: RouteTickets;
  /** The member whose load it counts in. */
  #member: RouteMember | null = null;
  /** Null once it goes through the tree. */
  #session: CallerSession | null = null;
  #tried: Set<RouteMember> | null = null;
  #rejections = 0;
  #answersBefore = 0;
  #overload: Outcome | null = null;
  #wasSent = false;
  #isCancelled = false;

  constructor(port: DirectCallPort, call: RoutableCall, tickets: RouteTickets) {
    this.id = call.id;
    this.content = call.content;
    this.#port = port;
    this.#call = call;
    this.#tickets = tickets;
  }

  get sink(): CallSink {
    return this;
  }

  /** Gives the call to a member that it has not tried, or to the tree. */
  place(nowMs: number): void {
    const { members } = this.#port;
    const key = this.content.meta?.[KEY_HEADER];
    for (;;) {
      const member = members.choose(key, this.#tried, nowMs);
      if (member === undefined) return this.#giveUp(nowMs);
      if (!member.isDirect) return this.#sendThroughTree("plainMember", member);
      const ticket = this.#tickets.ticketFor(member, nowMs);
      if (ticket !== undefined) return this.#send(member, ticket, nowMs);
      (this.#tried ??= new Set()).add(member);
    }
  }

  cancel(): void {
    const { way, target } = this.#port.tree;
    this.#isCancelled = true;
    if (this.#session === null) way.cancel(this.id, target, this);
    else this.#session.calls.cancel(this.id, this);
  }

  keepSlot(): () => void {
    const member = this.#member as RouteMember;
    member.load++;
    return () => void member.load--;
  }

  /** However many members it tries, it is one attempt. */
  sent(): void {
    if (!this.#wasSent) this.#call.sink.sent?.();
    this.#wasSent = true;
  }

  progress(value: Uint8Array): void {
    this.#call.sink.progress(value, this.id);
  }

  settle(outcome: Outcome): void {
    const member = this.#member;
    if (member !== null) member.load--;
    if (member === null || this.#session === null) return this.#finish(outcome);
    this.#port.members.answered(member, outcome, this.#answersBefore);
    if (outcome.status === "notStarted" && FOR_ANOTHER.has(outcome.code)) this.#rejected(member, outcome); // DD1
    else if (this.#isLostWith(member, outcome)) this.#finishLost(member, outcome);
    else this.#finish(outcome);
  }

  /** A member that stops answers its calls. If the session ended with the call unanswered, the member has crashed. */
  #isLostWith(member: RouteMember, { code }: Outcome): boolean {
    return code === "EXECUTOR_LOST" && member.session !== this.#session;
  }

  #finishLost(member: RouteMember, { message }: Outcome): void {
    this.#call.lostWith(this.#port.members.lossOf(member));
    this.#finish(executorLost(message, 1));
  }

  #send(member: RouteMember, ticket: Ticket, nowMs: number): void {
    this.#member = member;
    this.#answersBefore = member.health.answers;
    this.#session = member.connect(ticket, nowMs);
    member.load++;
    this.#session.submit(this, ticket);
  }

  #rejected(member: RouteMember, outcome: Outcome): void {
    const { core } = this.#port;
    const { code } = outcome;
    if (code === "DRAINING") member.pause(Infinity);
    else if (code === "NOT_READY") member.pause();
    else if (code === "OVERLOADED") this.#overload = outcome;
    if (this.#isCancelled || core.isOver) return this.#finish(outcome);
    (this.#tried ??= new Set()).add(member);
    if (++this.#rejections < REJECTIONS_MAX) this.place(core.now());
    else this.#giveUp(core.now());
  }

  #giveUp(nowMs: number): void {
    if (this.#overload !== null) return this.#finish(this.#overload); // DD2
    this.#tickets.renewSoon(nowMs);
    this.#sendThroughTree(this.#whyNoMember(nowMs), null);
  }

  #whyNoMember(nowMs: number): FallbackReason {
    if (this.#port.members.silent(nowMs).length > 0) return "noSession";
    if (this.#rejections > 0) return "rejected";
    return this.#tried === null ? "noMember" : "noTicket";
  }

  /** A plain child keeps its share: without a load it would always be the least loaded. */
  #sendThroughTree(reason: FallbackReason, member: RouteMember | null): void {
    const { way, target } = this.#port.tree;
    this.#port.fallBack(this.#call, reason);
    this.#member = member;
    this.#session = null;
    if (member !== null) member.load++;
    this.isPooled = false;
    way.submit(this, target);
  }

  #finish(outcome: Outcome): void {
    this.#call.directCall = null;
    this.#call.sink.settle(outcome, this.id);
  }
}
