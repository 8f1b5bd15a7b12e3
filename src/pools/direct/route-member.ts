/** One process of a direct group, as one caller sees it. */
import { type Choosable, hashOf } from "../../../machines/pools/choice.js";
import { MemberHealth, type Sparable } from "../../../machines/pools/sparing.js";
import type { ListedMember } from "../../tree/protocol/direct.js";
import type { Ticket } from "../../tree/protocol/messages.js";
import { directAnswerSubject, directCallSubject, SELF_ID } from "../../tree/protocol/subjects.js";
import { NEVER_MS } from "../../base/time/clock.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { CallerSession, CallerSessionPort, SessionEnd } from "./caller-session.js";
import type { CallerSessions } from "./caller-sessions.js";
import { type Outlet, outletOf } from "../../tree/node/core/publishing.js";

export interface RouteMemberPort {
  readonly core: NodeCore;
  readonly group: string;
  readonly sessions: CallerSessions;
  /** Whether a member may have calls has changed. */
  changed(): void;
  /** A member that was silent has been heard. */
  returned(member: RouteMember): void;
  /** A silent member needs a new session, in which it can show that it is back. */
  reconnectSoon(): void;
}

/** After this time a caller closes an unused session, and forgets an unused operation. */
export const IDLE_MS = 300_000;

export class RouteMember implements Choosable, Sparable, CallerSessionPort {
  load = 0;
  readonly health = new MemberHealth();
  isSpared = false;
  sparedUntilMs = NEVER_MS;
  /** It gets no call before this time; Infinity once it drains or has left. */
  pausedUntilMs = NEVER_MS;
  isSilent = false;
  /** It has answered directly at some time. */
  wasHeard = false;
  /** When it left the member list; null while it is listed. */
  unlistedAtMs: number | null = null;
  /** The pool that had listed it removed it. Otherwise a restarted pool has just not met it yet. */
  wasRemoved = false;
  /** The issuers whose keys it holds. */
  issuer = "";
  previousIssuer = "";
  session: CallerSession | null = null;
  readonly core: NodeCore;
  readonly id: string;
  readonly boot: string;
  readonly path: string;
  readonly hash: number;
  readonly isDirect: boolean;
  readonly outlet: Outlet;
  readonly hintSubject: string | undefined;
  readonly #port: RouteMemberPort;

  constructor(port: RouteMemberPort, listed: ListedMember) {
    const { core, group } = port;
    this.core = core;
    this.id = listed.id;
    this.boot = listed.boot;
    this.path = listed.id === SELF_ID ? group : `${group}.${listed.id}`;
    this.hash = hashOf(listed.id);
    this.isDirect = listed.direct;
    this.outlet = listed.direct
      ? outletOf(core, directCallSubject(core.options.transport, group, listed, core.path))
      : "";
    // By boot, because a restarted member may have the same id. A group of one has no other member to turn to.
    this.hintSubject =
      listed.id === SELF_ID ? undefined : directAnswerSubject(core.options.transport, group, core.path, listed.boot);
    this.#port = port;
  }

  listedBy(issuer: string): void {
    this.unlistedAtMs = null;
    this.wasRemoved = false;
    if (issuer === this.issuer) return;
    this.previousIssuer = this.issuer;
    this.issuer = issuer;
  }

  /** Its session, which is opened if there is none. */
  connect(ticket: Ticket, nowMs: number): CallerSession {
    // After a long stall of ours the member may have forgotten it.
    this.closeIfIdle(nowMs);
    return (this.session ??= this.#port.sessions.connect(this, ticket));
  }

  closeIfIdle(nowMs: number): void {
    const { session } = this;
    if (session === null || nowMs - session.heardAtMs < IDLE_MS || session.calls.size > 0) return;
    session.end("closed", "the session was idle");
  }

  /** Gives it no new calls for `pauseMs`, or for ever. */
  pause(forMs = this.core.options.failureDetector.pauseMs): void {
    this.pausedUntilMs = Math.max(this.pausedUntilMs, this.core.now() + forMs);
    this.#port.changed();
  }

  setSilent(isSilent: boolean): void {
    this.isSilent = isSilent;
    if (!isSilent && this.session !== null) this.#port.returned(this);
    this.#port.changed();
  }

  sessionEnded(session: CallerSession, end: SessionEnd): void {
    this.session = null;
    this.#port.sessions.forget(session, this.outlet);
    this.setSilent(end === "silent");
    if (end === "left") this.pause(Infinity);
    else if (end === "refused") this.pause();
    else if (end === "silent") this.#port.reconnectSoon();
  }
}
