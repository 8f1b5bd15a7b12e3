/**
 * Takes the direct calls of one group at one member: opens sessions, and hands frames to them.
 *
 * DM1. The member chooses each session's id. A repeated or late INIT.connect therefore never revives an old session.
 * DM2. Only a valid ticket opens a session. Sessions are bounded, and forgotten after ten silent minutes.
 */
import type { Outcome } from "../../tree/calls/call.js";
import type { Frame, InitConnect, UpMessage } from "../../tree/protocol/messages.js";
import { isPath } from "../../tree/protocol/path.js";
import { directAnswerSubject, directCallSubject } from "../../tree/protocol/subjects.js";
import { type Carried, decodeCarried, frameApart } from "../../tree/session/frame-letter.js";
import { Alarm, type AlarmPort } from "../../base/time/alarm.js";
import type { Clock } from "../../base/time/clock.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { TicketFault } from "../../tree/node/core/events.js";
import type { Executor } from "../../tree/node/handlers/executor.js";
import type { Way } from "../../tree/node/routing/way.js";
import { MemberSession, type MemberSessionPort } from "./member-session.js";
import { isExpired, TicketVerifier } from "./tickets.js";
import { listenToFrames, outletOf, publishFrame } from "../../tree/node/core/publishing.js";

export interface MemberSessionsPort {
  readonly core: NodeCore;
  readonly work: { readonly executor: Executor; needLane(): Way };
  /** Null when the node can work; otherwise why not. */
  refusal(): Outcome | null;
}

/** Twice the time after which callers close an idle session. */
const FORGET_AFTER_MS = 600_000;
/** Half of the messages that a channel keeps unacknowledged. */
const WINDOW_MAX = 32_768;

export class MemberSessions implements MemberSessionPort, AlarmPort {
  readonly core: NodeCore;
  readonly executor: Executor;
  readonly verifier: TicketVerifier;
  readonly window: number;
  readonly #node: MemberSessionsPort;
  readonly #group: string;
  readonly #id: string;
  readonly #subscription: Subscription;
  /** Characters of a subject before the caller's path. */
  readonly #prefixLength: number;
  readonly #byId = new Map<string, MemberSession>();
  /** By `processKey`: two processes may have one path during a handover. */
  readonly #byProcess = new Map<string, MemberSession>();
  readonly #alarm = new Alarm(this);

  constructor(node: MemberSessionsPort, group: string, id: string) {
    const { core } = node;
    const { transport, concurrency, queueMax } = core.options;
    this.core = core;
    this.executor = node.work.executor;
    this.verifier = new TicketVerifier(group);
    this.window = Math.min(WINDOW_MAX, concurrency + queueMax);
    this.#node = node;
    this.#group = group;
    this.#id = id;
    const pattern = directCallSubject(transport, group, { id, boot: core.boot }, ">");
    this.#prefixLength = pattern.length - 1;
    this.#subscription = listenToFrames(core, pattern, (carried, subject) => this.#receive(carried, subject));
  }

  get clock(): Clock {
    return this.core.options.clock;
  }

  get lane(): Way {
    return this.#node.work.needLane();
  }

  refusal(): Outcome | null {
    return this.#node.refusal();
  }

  rejectTicket(caller: string, name: string, reason: TicketFault): string {
    this.core.drop(caller, `${reason} ticket`);
    this.core.emitter.emit("ticket.rejected", { caller, name, reason });
    return `the ticket for a direct call to ${this.core.path} is ${reason}`;
  }

  forget(session: MemberSession): void {
    const { caller, callerBoot } = session.connection;
    session.channel.close();
    if (this.#byId.delete(session.channel.session)) this.#byProcess.delete(processKey(caller, callerBoot));
    if (this.#byId.size === 0) this.#alarm.stop();
  }

  /** Tells all callers that the calls which are not answered by now have not started. */
  leave(reason: string): void {
    for (const session of this.#byId.values()) session.leave(reason);
  }

  /** Whether a caller may still lack the last answers. */
  isAwaited(nowMs: number): boolean {
    return [...this.#byId.values()].some((session) => session.isAwaited(nowMs));
  }

  reconnected(): void {
    for (const { channel } of this.#byId.values()) channel.reconnected();
  }

  close(reason: string): void {
    this.leave(reason);
    for (const session of this.#byId.values()) {
      session.channel.flushAll();
      this.forget(session);
    }
    this.#subscription.unsubscribe();
  }

  wake(nowMs: number): number {
    let nextMs = Infinity;
    for (const session of this.#byId.values()) {
      const dueAtMs = session.heardAtMs + FORGET_AFTER_MS;
      if (dueAtMs <= nowMs) this.forget(session); // DM2
      else nextMs = Math.min(nextMs, dueAtMs);
    }
    // One pass a minute at most, however many sessions there are.
    return Math.max(nextMs, nowMs + FORGET_AFTER_MS / 10);
  }

  #receive(carried: Carried, subject: string): void {
    const decoded = decodeCarried(carried, "down");
    if (decoded.kind === "malformed") return this.core.drop(subject.slice(this.#prefixLength), decoded.reason);
    const { frame } = decoded;
    const session = this.#byId.get(frame.session);
    if (session?.connection.subject === subject) session.receive(frame);
    else this.#receiveSessionless(frame, subject);
  }

  #receiveSessionless({ session, messages }: Frame, subject: string): void {
    const caller = subject.slice(this.#prefixLength);
    const [message] = messages;
    if (!isPath(caller)) return this.core.drop("a direct caller", "bad caller path");
    if (message?.kind === "init.connect") return this.#connect(message, caller, subject);
    if (message?.kind === "shutdown.leaving") return;
    this.core.drop(caller, "stale session");
    if (session !== "") this.#tell(caller, { kind: "error.session", seq: 0, session });
  }

  #connect(message: InitConnect, caller: string, subject: string): void {
    this.core.tap?.carried(caller, this.core.path, [message]);
    const { callerBoot, attempt } = message;
    const known = this.#byProcess.get(processKey(caller, callerBoot));
    if (known !== undefined && attempt < known.connection.attempt) return;
    // A stopping member may be gone before the calls arrive that a late confirmation would release.
    if (known?.connection.attempt === attempt && !this.core.isLeaving) return this.#confirm(known);
    const reason = this.#obstacleTo(message, caller, known === undefined);
    if (reason !== null) return this.#tell(caller, { kind: "error.connect", seq: 0, callerBoot, attempt, reason });
    if (known !== undefined) this.forget(known);
    const outlet = outletOf(this.core, this.#answerSubject(caller));
    const session = new MemberSession(this, { caller, callerBoot, attempt, subject, outlet }); // DM1
    this.#byId.set(session.channel.session, session);
    this.#byProcess.set(processKey(caller, callerBoot), session);
    this.#alarm.coverUntil(session.heardAtMs + FORGET_AFTER_MS);
    this.#confirm(session);
  }

  /** Why no session is opened; null if one is. */
  #obstacleTo(message: InitConnect, caller: string, isAdditional: boolean): string | null {
    const { core } = this;
    const ticket = this.verifier.verify(caller, message); // DM2
    if (ticket === null) return this.rejectTicket(caller, message.name, "invalid");
    if (isExpired(ticket, core.now())) return this.rejectTicket(caller, message.name, "expired");
    if (core.isLeaving) return `${core.path} is stopping`;
    if (!isAdditional || this.#byId.size < core.options.directSessionsMax) return null;
    core.drop(caller, "directSessionsMax reached");
    return `${core.path} has ${this.#byId.size} direct sessions, its directSessionsMax`;
  }

  #confirm({ connection: { caller, callerBoot, attempt }, channel: { session } }: MemberSession): void {
    const { core, window } = this;
    const inspected = core.options.inspect !== null;
    const message: UpMessage = {
      kind: "ready.session",
      seq: 0,
      callerBoot,
      attempt,
      session,
      window,
      inspected,
    };
    core.tap?.carried(core.path, caller, [message]);
    this.#tell(caller, message);
  }

  #tell(caller: string, message: UpMessage): void {
    publishFrame(this.core, this.#answerSubject(caller), frameApart([message]));
  }

  #answerSubject(caller: string): string {
    return directAnswerSubject(this.core.options.transport, this.#group, caller, this.#id);
  }
}

function processKey(caller: string, boot: string): string {
  return `${caller} ${boot}`;
}
