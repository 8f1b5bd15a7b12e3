/** All that one node has for direct routes, as a caller and as a member. A node that meets no direct group never makes it. */
import {
  isShareable,
  SHARED_HEADER,
  sharedTicketName,
  TICKET_REQUEST,
  type TicketGrant,
} from "../../tree/protocol/direct.js";
import { isAmongClients } from "../../tree/protocol/client-path.js";
import { lastToken, parentPath, rootOf } from "../../tree/protocol/path.js";
import { SELF_ID } from "../../tree/protocol/subjects.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Invocation } from "../../tree/node/handlers/executor.js";
import { isFromAbove } from "../../tree/node/routing/authorization.js";
import type { Destination } from "../../tree/node/routing/way.js";
import { MemberSessions, type MemberSessionsPort } from "./member-sessions.js";
import { Route, type RoutePort } from "./route.js";
import { requestedOperation, TicketIssuer, type TicketKey } from "./tickets.js";
import type { RoutableCall, Shortcuts } from "../../tree/node/caller/shortcuts.js";
import { takesDirectRoutes } from "./offers.js";
import { directOffers } from "../../tree/node/core/direct-offers.js";

export interface DirectRoutesPort extends MemberSessionsPort {
  readonly work: MemberSessionsPort["work"] & { wayTo(path: string, name: string): Destination };
}

export class DirectRoutes implements RoutePort, Shortcuts {
  readonly core: NodeCore;
  readonly #node: DirectRoutesPort;
  /** By the path of the group. */
  readonly #routes = new Map<string, Route>();
  #attempts = 0;
  /** Sessions of callers of the pool that this node is a member of. */
  #poolSessions: MemberSessions | null = null;
  /** This node as a group of one. */
  #own: { readonly issuer: TicketIssuer; readonly sessions: MemberSessions } | null = null;

  constructor(node: DirectRoutesPort) {
    this.core = node.core;
    this.#node = node;
  }

  routeTo(path: string): Route | undefined {
    return this.#routes.get(path);
  }

  submit(call: RoutableCall, path: string): boolean {
    return this.#routes.get(path)?.submit(call) === true;
  }

  /** Call it when an answer has offered a direct route to `path`. Returns null if this node takes none. */
  needRoute(path: string): Route | null {
    const { core } = this;
    if (!takesDirectRoutes(core)) return null;
    const parent = isAmongClients(path) ? rootOf(path) : parentPath(path);
    // These calls pass no other node anyway.
    if (core.isOver || path === core.path || parent === core.path) return null;
    const route = this.#routes.get(path) ?? new Route(this, path, this.#node.work.wayTo(path, TICKET_REQUEST));
    this.#routes.set(path, route);
    return route;
  }

  /** Whether some calls would succeed without the parent. */
  get hasUsableRoute(): boolean {
    return [...this.#routes.values()].some((route) => route.isUsable(this.core.now()));
  }

  nextAttempt(): number {
    return ++this.#attempts;
  }

  forget(group: string): void {
    this.#routes.delete(group);
  }

  /** The parent is a direct pool, and has sent its key. */
  joinedPool(pool: string, key: TicketKey): void {
    this.#poolSessions ??= new MemberSessions(this.#node, pool, lastToken(this.core.path));
    this.#poolSessions.verifier.add(key);
  }

  /** Answers a ticket request for an operation that this node offers itself. */
  grant({ origin, meta }: Invocation): TicketGrant | null {
    const { boot, epoch } = this.core;
    const caller = origin?.caller ?? null;
    const operation = requestedOperation(meta);
    const offer = directOffers.get(this.core)?.get(operation);
    if (caller === null || offer === undefined) return null;
    const { issuer } = (this.#own ??= this.#newGroupOfOne());
    const list = { issuer: issuer.id, epoch, counter: 0, members: [{ id: SELF_ID, boot, direct: true }] };
    const group = { list, published: false, spare: null };
    // No rule on the way was asked about a caller above us, but its descendants may be subject to one (DA3).
    const isShared = meta?.[SHARED_HEADER] !== undefined && isShareable(operation) && !isFromAbove(this.core, caller);
    if (!isShared) return { ...issuer.issue(caller, meta, offer.ticketMs), ...group };
    return { ...issuer.issue(caller, meta, offer.ticketMs, sharedTicketName(operation)), ...group, shared: true };
  }

  connectionChanged(connected: boolean): void {
    for (const route of this.#routes.values()) route.connectionChanged(connected);
    if (connected) for (const sessions of this.#memberSessions) sessions.reconnected();
  }

  /** Tells callers that this node has given its last answer. Returns a function that tells whether they have heard it. */
  leave(reason: string): () => boolean {
    for (const sessions of this.#memberSessions) sessions.leave(reason);
    return () => !this.#memberSessions.some((sessions) => sessions.isAwaited(this.core.now()));
  }

  /** Call it after the executor was closed. */
  close(why: string): void {
    for (const sessions of this.#memberSessions) sessions.close(why);
    for (const route of this.#routes.values()) route.close(why);
  }

  get #memberSessions(): readonly MemberSessions[] {
    return [this.#poolSessions, this.#own?.sessions ?? null].filter((sessions) => sessions !== null);
  }

  #newGroupOfOne(): { readonly issuer: TicketIssuer; readonly sessions: MemberSessions } {
    const issuer = new TicketIssuer(this.core, this.core.path);
    const sessions = new MemberSessions(this.#node, this.core.path, SELF_ID);
    sessions.verifier.add({ secret: issuer.key, clock: { at: (nowMs) => nowMs } });
    return { issuer, sessions };
  }
}
