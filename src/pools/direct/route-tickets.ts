/**
 * A caller's tickets for one operation of one group: asks for them through the tree, and renews them in the background.
 *
 * DK1. A ticket counts from when it was asked for, so it expires here before it does at a member.
 * DK2. A denial withdraws the tickets at once. A tree that does not answer leaves them valid until they expire.
 * DK3. If a shared ticket is denied, the descendants that waited for it ask for their own, without another call.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import type { CallContent } from "../../tree/calls/call-entry.js";
import type { Outcome } from "../../tree/calls/call.js";
import {
  isTicketGrant,
  OPERATION_HEADER,
  SHARED_HEADER,
  sharedTicketName,
  TICKET_REQUEST,
  type TicketGrant,
} from "../../tree/protocol/direct.js";
import type { Ticket } from "../../tree/protocol/messages.js";
import { decodeOrNull, UNDEFINED_PAYLOAD } from "../../tree/protocol/payloads/payload.js";
import { NEVER_MS, randomId } from "../../base/time/clock.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { FallbackReason } from "../../tree/node/options/activity.js";
import type { Destination } from "../../tree/node/routing/way.js";
import { IDLE_MS, type RouteMember } from "./route-member.js";
import type { Sharer } from "../../tree/node/caller/shortcuts.js";

export interface RouteTicketsPort {
  readonly core: NodeCore;
  readonly group: string;
  readonly tree: Destination;
  granted(tickets: RouteTickets, grant: TicketGrant): void;
  /** Calls `renew` at this time. */
  wakeAt(atMs: number): void;
}

const REQUEST_TIMEOUT_MS = 5_000;
const RETRY_MIN_MS = 100;
const RETRY_AFTER_DENIAL_MS = 20_000;
/** An unused ticket is renewed for so many of its lifetimes. */
const IDLE_LIFETIMES = 5;

export class RouteTickets {
  usedAtMs: number;
  /** Why there is no valid ticket, while there is none. */
  obstacle: FallbackReason = "noTicket";
  /** What the node said that rejected the last request; empty if none did. */
  denial = "";
  /** Whether a request has ever been denied. */
  wasDenied = false;
  /** The name on its tickets. */
  readonly name: string;
  readonly #operation: string;
  readonly #isShared: boolean;
  readonly #port: RouteTicketsPort;
  /** The newest first, then the last of the issuer before: members that have not met the new issuer take only that. */
  #held: readonly { readonly ticket: Ticket; readonly issuer: string; readonly validUntilMs: number }[] = [];
  /** The descendants that wait for the answer to the request in flight (DK3). */
  readonly #sharers = new Set<Sharer["caller"]>();
  #lifetimeMs = 0;
  #dueAtMs = NEVER_MS;
  #askedAtMs = NEVER_MS;
  #failures = 0;
  #isAsking = false;

  constructor(port: RouteTicketsPort, operation: string, { isShared }: { readonly isShared: boolean }) {
    this.name = isShared ? sharedTicketName(operation) : operation;
    this.#operation = operation;
    this.#isShared = isShared;
    this.#port = port;
    this.usedAtMs = port.core.now();
  }

  isValid(nowMs: number): boolean {
    return nowMs < (this.#held[0]?.validUntilMs ?? -Infinity);
  }

  /** A valid ticket that this member can verify. */
  ticketFor({ issuer, previousIssuer }: RouteMember, nowMs: number): Ticket | undefined {
    for (const held of this.#held) {
      if ((held.issuer === issuer || held.issuer === previousIssuer) && nowMs < held.validUntilMs) return held.ticket;
    }
    return undefined;
  }

  /** An answer through the tree has offered a direct route. */
  offered(nowMs: number, sharer: Sharer | null): void {
    if (nowMs >= this.#dueAtMs) this.#ask(nowMs);
    if (sharer === null) return;
    if (this.wasDenied) sharer.caller?.askForTicket(this.#port.group, this.#operation); // DK3
    else if (this.#isAsking) this.#sharers.add(sharer.caller);
  }

  /** Renews a ticket that is due and in use. Returns when to call again. */
  renew(nowMs: number): number {
    if (!this.#isRenewed(nowMs) || this.#isAsking) return Infinity;
    if (nowMs < this.#dueAtMs) return this.#dueAtMs;
    this.#ask(nowMs);
    return Infinity;
  }

  /** Renews early, because the issuer has changed or the member list may be out of date. */
  renewSoon(nowMs: number): void {
    if (!this.#isRenewed(nowMs)) return;
    const soonMs = Math.max(nowMs, this.#askedAtMs + this.#port.core.options.failureDetector.pauseMs);
    this.#dueAtMs = Math.min(this.#dueAtMs, soonMs);
    if (!this.#isAsking) this.#port.wakeAt(this.#dueAtMs);
  }

  isOf(issuer: string): boolean {
    return this.#held[0]?.issuer === issuer;
  }

  #isRenewed(nowMs: number): boolean {
    return this.#held.length > 0 && nowMs - this.usedAtMs < Math.min(IDLE_MS, IDLE_LIFETIMES * this.#lifetimeMs);
  }

  #ask(nowMs: number): void {
    const { core, tree } = this.#port;
    if (this.#isAsking || core.isOver) return;
    this.#isAsking = true;
    this.#askedAtMs = nowMs;
    const content: CallContent = {
      key: null,
      name: TICKET_REQUEST,
      input: UNDEFINED_PAYLOAD,
      deadlineAtMs: nowMs + REQUEST_TIMEOUT_MS,
      idempotent: false,
      minSyncVersion: 0,
      meta: { [OPERATION_HEADER]: this.#operation, ...(this.#isShared && { [SHARED_HEADER]: "1" }) },
      origin: null,
      // It must get through when the tree is overloaded by the very calls that it would take off it.
      urgent: true,
    };
    const sink = { progress: (): void => {}, settle: (outcome: Outcome): void => this.#answered(outcome) };
    tree.way.submit({ id: randomId(core.options.random, 16), target: "", content, sink }, tree.target);
  }

  #answered(outcome: Outcome): void {
    const { status, code } = outcome;
    this.#isAsking = false;
    if (this.#port.core.isOver) return;
    const grant = status === "completed" ? decodeOrNull(outcome.output) : null;
    if (isTicketGrant(grant) && (grant.shared === true) === this.#isShared) this.#take(grant);
    else if (status === "completed" || code === "FORBIDDEN" || code === "UNKNOWN_COMMAND") this.#denied(outcome); // DK2
    else this.#retryLater();
    this.#sharers.clear();
    this.#port.wakeAt(this.#dueAtMs);
  }

  #take(grant: TicketGrant): void {
    const { expiresAtMs, signature, lifetimeMs, list } = grant;
    const ticket = { name: this.name, expiresAtMs, signature: new Uint8Array(signature) };
    const previous = this.#held.filter(({ issuer }) => issuer !== list.issuer).slice(0, 1);
    this.#held = [{ ticket, issuer: list.issuer, validUntilMs: this.#askedAtMs + lifetimeMs }, ...previous]; // DK1
    this.#lifetimeMs = lifetimeMs;
    this.#dueAtMs = this.#askedAtMs + Math.max(RETRY_MIN_MS / 2, lifetimeMs / 3);
    this.#failures = 0;
    this.obstacle = "noTicket";
    this.denial = "";
    this.#port.granted(this, grant);
  }

  #denied({ handlerCode, message }: Outcome): void {
    this.#held = [];
    this.wasDenied = true;
    this.#dueAtMs = this.#port.core.now() + RETRY_AFTER_DENIAL_MS;
    this.obstacle = handlerCode === "authorizeNotCached" ? handlerCode : "noTicket";
    this.denial = message;
    for (const caller of this.#sharers) caller?.askForTicket(this.#port.group, this.#operation); // DK3
  }

  #retryLater(): void {
    // A request that has waited in vain is followed at once, so that one is always on its way when the root returns.
    this.#dueAtMs = this.#askedAtMs + exponentialDelayMs(RETRY_MIN_MS, 2_000, this.#failures);
    this.#failures += 1;
  }
}
