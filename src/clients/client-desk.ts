/**
 * The clients of a root. They have sessions as children do, in a `Children` of their own that the rest of the node never sees.
 *
 * CD1. A client can call, answer and report its own failures, and no more: nothing that it says changes the root's state, epoch or counts.
 * CD2. Every call of a client is known as its own, and is put to the root's `authorize`: requests too.
 * CD3. A client without a session is forgotten; if it lives, it comes back by itself.
 */
import type { LinkState } from "../../machines/node/link.js";
import { CLIENTS_ID, clientName, clientsPath } from "../tree/protocol/client-path.js";
import type { Message, StatusCall, StatusRequest, UnknownMessage } from "../tree/protocol/messages.js";
import { isPath } from "../tree/protocol/path.js";
import { Alarm } from "../base/time/alarm.js";
import type { Clock } from "../base/time/clock.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import { Children, type ChildrenPort } from "../tree/node/children/children.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { SilenceJudge } from "../tree/node/heartbeat/silence-judge.js";

/** A client as its root sees it. */
export interface ClientView {
  /** Where it is called: `shop._clients.gateway.k3x9q2wd41`. */
  readonly path: string;
  readonly name: string;
  readonly link: LinkState;
  /** Calls to it that it has not answered. */
  readonly pending: number;
}

/** What the root does for clients as it does for children. */
type Inbox = Pick<ChildrenPort, "deliver" | "isCoordinating" | "requestCredit" | "metPredecessorsChild">;

class ClientLinks extends Children {
  override get path(): string {
    return clientsPath(this.core.path);
  }

  /** Name and instance follow namespace, tree, `ask` and the root. */
  override idOn(subject: string): string {
    return subject.split(".").slice(4).join(".");
  }

  override refusalOf(id: string): ReturnType<Children["refusalOf"]> {
    const { path, options } = this.core;
    if (!isPath(id) || id.split(".").length !== 2)
      return { dropped: "bad client name", why: "a client has a name and an instance, one id each" };
    if (this.size < options.clientsMax) return null;
    return { dropped: "clientsMax reached", why: `${path} has ${options.clientsMax} clients, its clientsMax` };
  }
}

export class ClientDesk implements ChildrenPort {
  readonly links: Children;
  readonly #core: NodeCore;
  readonly #inbox: Inbox;
  readonly #onLinkChanged: (link: ChildLink) => void;
  readonly #judge: SilenceJudge;
  /** Runs only while there are clients. */
  readonly #alarm = new Alarm(this);
  #dueAtMs = Infinity;
  #hasLeft = false;

  constructor(core: NodeCore, inbox: Inbox, onLinkChanged: (link: ChildLink) => void) {
    this.#onLinkChanged = onLinkChanged;
    this.#core = core;
    this.#inbox = inbox;
    this.links = new ClientLinks(core, this, []);
    this.#judge = new SilenceJudge({ core, children: this.links, uplink: null });
  }

  get clock(): Clock {
    return this.#core.options.clock;
  }

  list(): readonly ClientView[] {
    return Array.from(this.links.open(), viewOf);
  }

  connectionChanged(connected: boolean): void {
    this.#judge.forgive(this.#core.now());
    if (connected) for (const link of this.links.open()) link.channel?.reconnected?.();
  }

  /** Tells the clients, once, to look for the next root. */
  leave(why: string, lastWord: { readonly hasAnswered: boolean }): void {
    if (!this.#hasLeft) for (const link of this.links.open()) this.links.sendLeaving(link, why, lastWord);
    this.#hasLeft = true;
  }

  /** The root has ended. */
  close(why: string): void {
    this.#alarm.stop();
    this.links.endCalls(why);
    this.leave(why, { hasAnswered: false });
    this.links.close();
  }

  wake(nowMs: number): number {
    const { transport, heartbeat } = this.#core.options;
    this.#judge.noteStall(nowMs - this.#dueAtMs);
    if (transport.connected) this.#look(nowMs);
    else this.#judge.forgive(nowMs);
    this.#dueAtMs = this.links.size === 0 ? Infinity : Math.min(this.#judge.lookAtMs(true), nowMs + heartbeat.minMs);
    return this.#dueAtMs;
  }

  #look(nowMs: number): void {
    const { minMs, maxMs } = this.#core.options.heartbeat;
    const isBeatDue = nowMs + minMs >= (this.links.lastSentMs ?? Infinity) + maxMs;
    if (isBeatDue && !this.links.areLocal) this.links.beat(Math.ceil(maxMs));
    this.#judge.judge(nowMs);
    for (const link of this.links.all()) {
      link.succession.forgetOldOffer();
      if (!link.isOpen && link.succession.offer === null) this.links.forget(link); // CD3
    }
  }

  deliver(link: ChildLink, message: Message | UnknownMessage): void {
    switch (message.kind) {
      case "status.report":
        link.noteReport(message);
        return link.ready();
      case "status.call":
      case "status.request":
        return this.#inbox.deliver(link, asItsOwn(message));
      case "status.leaving":
        return this.links.left(link, message.reason);
      case "ready.subtree":
      case "complete.command":
      case "error.command":
      case "error.unsupported":
      case "status.progress":
      case "status.incidents":
      case "status.waiting":
      case "status.line":
      case "status.cancelRequest":
      case "ack.frame":
      case "unknown":
        return this.#inbox.deliver(link, message);
      default:
        return this.#core.drop(link.id, `unexpected ${message.kind}`); // CD1
    }
  }

  linkChanged(link: ChildLink, from: LinkState): void {
    this.#onLinkChanged(link);
    const core = this.#core;
    const { path, name, link: state } = viewOf(link);
    const fields = { event: "client.changed", path: core.path, client: path, from, state };
    core.log.debug(fields, `client ${link.id}: ${from} → ${state}`);
    core.emitter.emit("client.changed", { atMs: core.now(), path, name, from, state });
    if (from === "opening" && state === "alive") core.onReady?.(CLIENTS_ID);
  }

  /** A client is offered a session with this promise: from now on the desk has to look and beat. */
  nextInMs(): number {
    const { minMs, maxMs } = this.#core.options.heartbeat;
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#core.now() + minMs);
    this.#alarm.coverUntil(this.#dueAtMs);
    return Math.ceil(maxMs);
  }

  isCoordinating(): boolean {
    return this.#inbox.isCoordinating();
  }

  metPredecessorsChild(): void {
    this.#inbox.metPredecessorsChild();
  }

  takesOffers(): boolean {
    return !this.#core.isOver;
  }

  requestCredit(link: ChildLink): number {
    return this.#inbox.requestCredit(link);
  }

  initBudgetMs(): number {
    return Math.ceil(this.#core.options.initTimeoutMs);
  }

  // What children bring about, and clients do not (CD1).

  readonly willCoordinate = (): boolean => false;
  readonly newerParentSeen = (): boolean => false;
  readonly owns = (): boolean => false;
  readonly syncVersion = (): number => 0;
  refusedAsDuplicate(): void {}
  linkRemoved(): void {}
  linksChanged(): void {}
  formerEnded(): void {}
}

function viewOf({ path, state, pending }: ChildLink): ClientView {
  return { path, name: clientName(path) ?? "", link: state, pending };
}

/** Nobody is below a client, and it cannot hide as a caller who is not known (CD2). */
function asItsOwn(message: StatusCall | StatusRequest): StatusCall | StatusRequest {
  const { correlationId = message.requestId, hops = 0 } = message.origin ?? {};
  return { ...message, origin: { caller: "", correlationId, hops } };
}
