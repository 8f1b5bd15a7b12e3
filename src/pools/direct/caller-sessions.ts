/** Receives what the members of one group send to this caller, and hands it to their sessions. */
import type { Frame, Message, Ticket, UnknownMessage } from "../../tree/protocol/messages.js";
import { rememberLatest } from "../../base/remember-latest.js";
import { directAnswerSubject } from "../../tree/protocol/subjects.js";
import { type Carried, decodeCarried, frameApart } from "../../tree/session/frame-letter.js";
import type { Subscription } from "../../tree/transport/transport.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { CallerSession, type CallerSessionPort } from "./caller-session.js";
import { listenToFrames, type Outlet, publishFrame } from "../../tree/node/core/publishing.js";

export interface CallerSessionsPort {
  readonly core: NodeCore;
  /** A number above all that this process has given to a session. */
  nextAttempt(): number;
}

/** Ended sessions that are remembered. */
const ENDED_MAX = 1_000;

export class CallerSessions {
  /** A session has opened, so the server's permissions allow direct calls. */
  hasOpened = false;
  readonly #port: CallerSessionsPort;
  readonly #group: string;
  readonly #subscription: Subscription;
  readonly #hints: Subscription | undefined;
  readonly #byAttempt = new Map<number, CallerSession>();
  readonly #byId = new Map<string, CallerSession>();
  /** Where to repeat that a session has ended. Other unknown sessions may belong to another process with our path. */
  readonly #ended = new Map<string, Outlet>();

  constructor(port: CallerSessionsPort, group: string) {
    const { core } = port;
    this.#port = port;
    this.#group = group;
    const subject = directAnswerSubject(core.options.transport, group, core.path, "*");
    this.#subscription = listenToFrames(core, subject, (carried) => this.#receive(carried));
    this.#hints = core.options.transport.onNoListener?.((hintSubject) => {
      for (const session of this.all()) session.noListener(hintSubject);
    });
  }

  all(): readonly CallerSession[] {
    return [...this.#byAttempt.values()];
  }

  connect(member: CallerSessionPort, ticket: Ticket): CallerSession {
    const session = new CallerSession(member, this.#port.nextAttempt(), ticket);
    this.#byAttempt.set(session.attempt, session);
    return session;
  }

  forget({ attempt, channel }: CallerSession, outlet: Outlet): void {
    this.#byAttempt.delete(attempt);
    if (channel === null) return;
    this.#byId.delete(channel.session);
    rememberLatest(this.#ended, channel.session, outlet, ENDED_MAX);
  }

  close(why: string): void {
    for (const session of this.all()) session.end("closed", why);
    this.#subscription.unsubscribe();
    this.#hints?.unsubscribe();
  }

  #receive(carried: Carried): void {
    const decoded = decodeCarried(carried, "up");
    if (decoded.kind === "malformed") return this.#port.core.drop(this.#group, decoded.reason);
    const { frame } = decoded;
    const session = this.#byId.get(frame.session);
    if (session !== undefined) session.receive(frame);
    else if (frame.session !== "") this.#repeatEnd(frame);
    else for (const message of frame.messages) this.#receiveSessionless(message);
  }

  #repeatEnd({ session }: Frame): void {
    const outlet = this.#ended.get(session);
    if (outlet === undefined) return;
    publishFrame(this.#port.core, outlet, frameApart([{ kind: "shutdown.leaving", seq: 0, reason: "" }], session));
  }

  #receiveSessionless(message: Message | UnknownMessage): void {
    const { core } = this.#port;
    if (message.kind === "error.session") {
      return this.#byId.get(message.session)?.end("closed", `a member of ${this.#group} has forgotten the session`);
    }
    if (message.kind !== "ready.session" && message.kind !== "error.connect")
      return core.drop(this.#group, "no session");
    const session = message.callerBoot === core.boot ? this.#byAttempt.get(message.attempt) : undefined;
    if (session?.channel !== null) return;
    if (message.kind === "error.connect") return session.end("refused", message.reason);
    this.hasOpened = true;
    this.#byId.set(message.session, session);
    session.open(message);
  }
}
