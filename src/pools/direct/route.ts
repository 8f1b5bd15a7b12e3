/**
 * One caller's direct route to one group: decides for each call whether it goes to a member or through the tree.
 *
 * DR1. A call goes direct only with a valid ticket for its operation.
 * DR2. Calls use the tree until a first session has opened, so missing permissions at the server delay none.
 * DR3. A route that is not used ends by itself, with its sessions, subscriptions and timers.
 */
import type { Outcome } from "../../tree/calls/call.js";
import { isMemberList, isReservedName, sharedTicketName, type TicketGrant } from "../../tree/protocol/direct.js";
import { decodeOrNull } from "../../tree/protocol/payloads/payload.js";
import { membersSubject } from "../../tree/protocol/subjects.js";
import { Alarm, type AlarmPort } from "../../base/time/alarm.js";
import type { Clock } from "../../base/time/clock.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { FallbackReason } from "../../tree/node/options/activity.js";
import type { Destination } from "../../tree/node/routing/way.js";
import { CallerSessions, type CallerSessionsPort } from "./caller-sessions.js";
import { DirectCall, type DirectCallPort } from "./direct-call.js";
import { logBlockedRoute, logFallback } from "./fallback-log.js";
import { IDLE_MS, type RouteMember } from "./route-member.js";
import { RouteMembers } from "./route-members.js";
import { RouteTickets, type RouteTicketsPort } from "./route-tickets.js";
import type { RoutableCall, Sharer } from "../../tree/node/caller/shortcuts.js";

export interface RoutePort extends CallerSessionsPort {
  forget(group: string): void;
}

/** Operations of one group that get tickets; further ones go through the tree. */
const OPERATIONS_MAX = 1_024;
const TIDY_INTERVAL_MS = 10_000;

export class Route implements DirectCallPort, RouteTicketsPort, AlarmPort {
  readonly core: NodeCore;
  readonly tree: Destination;
  readonly members: RouteMembers;
  readonly group: string;
  readonly #port: RoutePort;
  readonly #sessions: CallerSessions;
  readonly #operations = new Map<string, RouteTickets>();
  /** The fallback reasons that were logged. */
  readonly #logged = new Set<FallbackReason>();
  readonly #alarm = new Alarm(this);
  #lists: Subscription | null = null;
  #hasLoggedBlock = false;

  constructor(port: RoutePort, group: string, tree: Destination) {
    this.core = port.core;
    this.tree = tree;
    this.#port = port;
    this.group = group;
    this.#sessions = new CallerSessions(port, group);
    this.members = new RouteMembers(port.core, group, this.#sessions, () => this.wakeAt(this.core.now()));
    this.#alarm.coverUntil(port.core.now() + TIDY_INTERVAL_MS);
  }

  get clock(): Clock {
    return this.core.options.clock;
  }

  /** Whether a call could go direct now. */
  isUsable(nowMs: number): boolean {
    const members = this.#sessions.hasOpened ? this.members.usable(nowMs).filter(({ isDirect }) => isDirect) : [];
    return [...this.#operations.values()].some((tickets) =>
      members.some((member) => tickets.ticketFor(member, nowMs) !== undefined),
    );
  }

  /** Whether the tree has denied a shared ticket for this operation. */
  deniesSharing(operation: string): boolean {
    return this.#operations.get(sharedTicketName(operation))?.wasDenied === true;
  }

  /** Takes a call. Returns false if its caller is to send it through the tree. */
  submit(call: RoutableCall): boolean {
    const name = ticketNameOf(call.content.name, call.sharer);
    const tickets = this.#operations.get(name);
    if (tickets === undefined && isReservedName(name)) return false;
    const pinned = pinnedReason(call);
    if (tickets === undefined || pinned !== null) return this.#decline(call, pinned ?? "noTicket");
    const nowMs = (tickets.usedAtMs = this.core.now());
    if (!tickets.isValid(nowMs)) return this.#decline(call, tickets.obstacle); // DR1
    if (!this.#sessions.hasOpened) return this.#decline(call, this.#connectFirst(tickets, nowMs)); // DR2
    call.route = "direct";
    (call.directCall = new DirectCall(this, call, tickets)).place(nowMs);
    return true;
  }

  /** An answer through the tree has offered a direct route for this call's operation. */
  offered(call: RoutableCall, { status }: Outcome): void {
    call.route ??= pinnedReason(call) ?? "noTicket";
    if (pinnedReason(call) === null) this.askForTicket(call.content.name, call.sharer);
    if (call.route === "noSession" && status === "completed") this.#logIfBlocked(call);
  }

  /** The call has reached a member through the tree, although none answers directly. */
  #logIfBlocked({ content: { name } }: RoutableCall): void {
    if (this.#hasLoggedBlock || !this.members.seemBlocked(this.core.now())) return;
    this.#hasLoggedBlock = true;
    logBlockedRoute(this.core, { target: this.group, name });
  }

  askForTicket(operation: string, sharer: Sharer | null): void {
    const name = ticketNameOf(operation, sharer);
    if (!this.#operations.has(name) && this.#operations.size < OPERATIONS_MAX) {
      this.#operations.set(name, new RouteTickets(this, operation, { isShared: sharer !== null }));
    }
    this.#operations.get(name)?.offered(this.core.now(), sharer);
  }

  granted(tickets: RouteTickets, { list, published, spare }: TicketGrant): void {
    const { transport } = this.core.options;
    if (published) {
      this.#lists ??= transport.subscribe(membersSubject(transport, this.group), (bytes) => this.#receiveList(bytes));
    }
    this.members.spare = spare;
    this.members.update(list, "ticket");
    this.#followIssuer();
    if (!this.#sessions.hasOpened) this.#connectFirst(tickets, this.core.now());
  }

  fallBack(call: RoutableCall, reason: FallbackReason): void {
    call.route = reason;
    if (this.#logged.has(reason)) return;
    this.#logged.add(reason);
    const { name } = call.content;
    const denial = this.#operations.get(ticketNameOf(name, call.sharer))?.denial ?? "";
    logFallback(this.core, { target: this.group, name, reason }, denial);
  }

  connectionChanged(connected: boolean): void {
    for (const session of this.#sessions.all()) session.connectionChanged(connected);
    // Member lists may have been missed.
    if (connected) for (const tickets of this.#operations.values()) tickets.renewSoon(this.core.now());
  }

  wakeAt(atMs: number): void {
    if (this.#operations.size > 0) this.#alarm.coverUntil(atMs);
  }

  wake(nowMs: number): number {
    let nextMs = nowMs + TIDY_INTERVAL_MS;
    for (const tickets of this.#operations.values()) {
      if (nowMs - tickets.usedAtMs >= IDLE_MS) this.#operations.delete(tickets.name);
      else nextMs = Math.min(nextMs, tickets.renew(nowMs));
      this.#connect(this.members.silent(nowMs), tickets, nowMs);
    }
    this.members.tidy(nowMs);
    if (this.#operations.size > 0 || this.#sessions.all().some(({ calls }) => calls.size > 0)) return nextMs;
    this.close("the route was idle"); // DR3
    return Infinity;
  }

  close(why: string): void {
    this.#port.forget(this.group);
    this.#operations.clear();
    this.#alarm.stop();
    this.#sessions.close(why);
    this.#lists?.unsubscribe();
  }

  #decline(call: RoutableCall, reason: FallbackReason): false {
    this.fallBack(call, reason);
    return false;
  }

  /** Opens a session with the next member. Returns why calls cannot go direct meanwhile. */
  #connectFirst(tickets: RouteTickets, nowMs: number): FallbackReason {
    const usable = this.members.usable(nowMs);
    const direct = usable.filter(({ isDirect }) => isDirect);
    this.#connect(direct.filter(({ session }) => session === null).slice(0, 1), tickets, nowMs);
    if (this.members.silent(nowMs).length > 0) return "noSession";
    if (usable.length === 0) tickets.renewSoon(nowMs);
    if (direct.length > 0) return "connecting";
    return usable.length > 0 ? "plainMember" : "noMember";
  }

  #connect(members: readonly RouteMember[], tickets: RouteTickets, nowMs: number): void {
    for (const member of members) {
      const ticket = member.session === null ? tickets.ticketFor(member, nowMs) : undefined;
      if (ticket !== undefined) member.connect(ticket, nowMs);
    }
  }

  #receiveList(bytes: Uint8Array): void {
    const list = decodeOrNull(bytes);
    if (!isMemberList(list)) return this.core.drop(this.group, "bad member list");
    this.members.update(list, "published");
    this.#followIssuer();
  }

  /** Members that join a restarted pool cannot verify the tickets from before. */
  #followIssuer(): void {
    for (const tickets of this.#operations.values()) {
      if (!tickets.isOf(this.members.issuer)) tickets.renewSoon(this.core.now());
    }
  }
}

function ticketNameOf(operation: string, sharer: Sharer | null): string {
  return sharer === null ? operation : sharedTicketName(operation);
}

/** Only the pool deduplicates across members, and only the tree knows the versions of its documents. */
function pinnedReason({ content: { key = null, minSyncVersion } }: RoutableCall): FallbackReason | null {
  if (key !== null) return "commandId";
  return minSyncVersion > 0 ? "minSyncVersion" : null;
}
