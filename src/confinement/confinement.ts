/**
 * The parent's side of the option `confine`. A child's credentials reach only its parent, so all that it asks passes here.
 *
 * CNF1. A call or request passes only if the grant lists it, or the root's services check it.
 * CNF2. A request to those services travels inside one that carries the grant.
 * CNF3. A confined child cannot hide as an unknown caller.
 * CNF4. The user's calls, the library's calls, its urgent ones and the exchanges of streams each have a queue. A handler
 *      here or in a child that outlives its call keeps the call's place.
 * CNF5. Events carry a header that names the confined child, so that no machine takes them for those of its own node.
 */
import { forbidden, isInside, type Scope } from "../../machines/grants/grant.js";
import { refuseCall, refuseHandler, refuseLibraryCall } from "../../machines/grants/call-rules.js";
import type { Refusal } from "../../machines/state/log-machine.js";
import { CANCELLED } from "../tree/calls/call-entry.js";
import { type CallSink, type Outcome, refused, withoutRouteOffer } from "../tree/calls/call.js";
import { isLibraryCall } from "../tree/protocol/direct.js";
import { META_ENTRIES_MAX } from "../tree/protocol/fields.js";
import { CONFINED, MACHINE_SEND } from "../tree/protocol/machine-events.js";
import { rootOf } from "../tree/protocol/path.js";
import { encodePayload, payloadBytes } from "../tree/protocol/payloads/payload.js";
import type { Post } from "../tree/protocol/post.js";
import { EXCHANGES_MAX, STREAM_EXCHANGE } from "../tree/protocol/stream-names.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { grantOf } from "./grant-of.js";
import { reportRejection } from "./rejected-children.js";
import { contract, operation } from "../tree/node/options/contract.js";
import { ChildQueue } from "./child-queue.js";
import type { FromBelow, GatePort, RequestGate } from "../tree/node/routing/request-gate.js";

export interface ConfinedRequest {
  /** The confined child. */
  readonly path: string;
  /** As JSON, by which the root notices that it has changed. */
  readonly grant: string;
  /** The request that the child has sent. Below a confining node, that is another confined one. */
  readonly name: string;
  readonly input: Uint8Array;
}

export const confinedContract = contract("ft-confined", 1, { request: operation<ConfinedRequest, unknown>() });

type QueueName = "user" | "library" | "urgent" | "streams";

const FOR_SERVICES = /^ft-(host@1\.(open|renew|propose|ask|leave)|confined@1\.request)$/;
/** The root believes these reports only about nodes below their sender. */
const EXITS = "ft-exits@1.";

export class Confinement implements RequestGate {
  readonly #port: GatePort;
  /** Only the queues that have calls. */
  readonly #queues = new WeakMap<ChildLink, Map<QueueName, ChildQueue>>();

  constructor(port: GatePort) {
    this.#port = port;
  }

  /** Takes a child's call or request. `hasWaited` says that its turn has come. */
  take(link: ChildLink, message: FromBelow, hasWaited = false): void {
    const { core } = this.#port;
    const { requestId } = message;
    const grant = grantOf(core, link.id);
    if (grant === null) return this.#port.dispatch(link, message, this.#port.replyDown(link, requestId));
    const scope = { path: link.path, grant };
    const refusal = refusalOf(scope, message) ?? refuseFullHeaders(scope, message);
    if (refusal !== null) {
      reportRejection(core, link.path, refusal);
      return this.#reject(link, requestId, refused("FORBIDDEN", refusal.message));
    }
    const queue = this.#queueOf(link, queueNameOf(message));
    queue.callsMax = grant.callsMax * (message.name === STREAM_EXCHANGE ? EXCHANGES_MAX : 1);
    if (!hasWaited && !queue.admits(requestId)) return this.#wait(link, message, queue);
    queue.running.add(requestId);
    this.#port.dispatch(link, this.#confined(link, scope, message), this.#sinkOf(link, message, queue));
  }

  /** Ends a call that still waits here. Returns whether there was one. */
  cancel(link: ChildLink, requestId: string): boolean {
    const queues = Array.from(this.#queues.get(link)?.values() ?? []);
    const wasWaiting = queues.some(({ waiting }) => waiting.delete(requestId));
    if (wasWaiting) this.#reject(link, requestId, CANCELLED);
    return wasWaiting;
  }

  #queueOf(link: ChildLink, name: QueueName): ChildQueue {
    const queues = this.#queues.get(link) ?? new Map<QueueName, ChildQueue>();
    const queue = queues.get(name) ?? new ChildQueue();
    queues.set(name, queue);
    this.#queues.set(link, queues);
    return queue;
  }

  /** A child that keeps to its credit never fills the queue. */
  #wait(link: ChildLink, message: FromBelow, queue: ChildQueue): void {
    const { core } = this.#port;
    const { requestId } = message;
    const isFull = queue.waiting.size >= 2 * core.options.queueMax && !queue.waiting.has(requestId);
    if (isFull) return this.#reject(link, requestId, queueFull(link.path));
    const deadlineAtMs = core.now() + message.deadlineMs;
    const resume = (): void => {
      const deadlineMs = Math.max(0, Math.floor(deadlineAtMs - core.now()));
      this.take(link, { ...message, deadlineMs }, true);
    };
    queue.waiting.set(requestId, { id: requestId, session: link.session, resume });
    // The grant may have raised `callsMax`, or a call has just ended.
    this.#resume(link, queue);
  }

  #reject(link: ChildLink, requestId: string, outcome: Outcome): void {
    link.noteRequest();
    this.#port.replyDown(link, requestId).settle(outcome, requestId);
  }

  #confined(link: ChildLink, { path, grant }: Scope, message: FromBelow): FromBelow {
    const { correlationId = message.requestId, hops = 0 } = message.origin ?? {};
    const isUnknown = this.#port.callerOf(link, message) === null;
    const known = isUnknown ? { ...message, origin: { caller: "", correlationId, hops } } : message; // CNF3
    if (message.name === MACHINE_SEND) return { ...known, meta: { ...message.meta, [CONFINED]: path } }; // CNF5
    if (!isForServices(message)) return known;
    const { name, input } = message;
    const request: ConfinedRequest = { path, grant: JSON.stringify(grant), name, input: payloadBytes(input) };
    return { ...known, name: confinedContract.request.command, input: encodePayload(request, "input") }; // CNF2
  }

  #sinkOf(link: ChildLink, message: FromBelow, queue: ChildQueue): CallSink {
    const { requestId } = message;
    const reply = this.#port.replyDown(link, requestId);
    const isRelayedToRoot = isForServices(message) && this.#port.core.parentPath !== null;
    const leave = (): void => this.#leave(link, queue, requestId);
    let isKept = false;
    return {
      progress: () => {},
      settle: (outcome) => {
        const isUnserved = isRelayedToRoot && outcome.code === "UNKNOWN_COMMAND";
        reply.settle(isUnserved ? this.#notHosted(link) : withoutRouteOffer(outcome), requestId);
        if (!isKept && !this.#port.isLate(link, requestId)) leave(); // CNF4
      },
      handlerEnded: leave,
      keepSlot: () => {
        isKept = true;
        return leave;
      },
    };
  }

  #leave(link: ChildLink, queue: ChildQueue, requestId: string): void {
    queue.running.delete(requestId);
    // The executor is still ending the call, and must not start another meanwhile.
    if (queue.waiting.size > 0) this.#port.core.options.clock.defer(() => this.#resume(link, queue));
    else this.#forgetIdle(link);
  }

  #resume(link: ChildLink, queue: ChildQueue): void {
    queue.resume(link.channel?.session ?? "");
    this.#forgetIdle(link);
  }

  #forgetIdle(link: ChildLink): void {
    const queues = Array.from(this.#queues.get(link)?.values() ?? []);
    if (queues.every(({ isEmpty }) => isEmpty)) this.#queues.delete(link);
  }

  /** The child would take the root's answer for a missing `hosting`. */
  #notHosted(link: ChildLink): Outcome {
    const reason = `the root ${rootOf(link.path)} cannot check grants; give it hosting`;
    const refusal = forbidden(link, "use the root's services", reason);
    reportRejection(this.#port.core, link.path, refusal);
    return refused("FORBIDDEN", refusal.message);
  }
}

/** `link` is null for the parent. */
export function isConfinedChild(core: NodeCore, link: ChildLink | null): boolean {
  return link !== null && core.options.confine !== null && grantOf(core, link.id) !== null;
}

/** Marks a child's post (CNF5). Returns why it may not pass (CNF1), or null if it may. */
export function confineEvents(core: NodeCore, link: ChildLink, post: Post): string | null {
  const grant = core.options.confine === null ? null : grantOf(core, link.id);
  if (grant === null) return null;
  const scope = { path: link.path, grant };
  const forPath = isInside(scope, post.path) ? null : refuseCall(scope, post.path);
  const refusal = forPath ?? refuseFullHeaders(scope, { name: MACHINE_SEND, meta: post.meta });
  if (refusal === null) post.meta = { ...post.meta, [CONFINED]: link.path };
  else reportRejection(core, link.path, refusal);
  return refusal?.message ?? null;
}

/** CNF1 */
function refusalOf(scope: Scope, message: FromBelow): Refusal | null {
  const { name } = message;
  // One without a name was too large to be sent again, and starts nothing.
  if (name === "" || isForServices(message)) return null;
  if (message.kind === "status.request") {
    if (!isLibraryCall(name)) return refuseHandler(scope, name);
    return name.startsWith(EXITS) ? null : refuseLibraryCall(scope, name);
  }
  if (isInside(scope, message.path) || name === STREAM_EXCHANGE) return null;
  return isLibraryCall(name) ? refuseLibraryCall(scope, name) : refuseCall(scope, message.path);
}

/** The next node could not read an event with too many headers (CNF5). */
function refuseFullHeaders(scope: Scope, { name, meta }: Pick<FromBelow, "name" | "meta">): Refusal | null {
  if (name !== MACHINE_SEND || meta === null || CONFINED in meta) return null;
  if (Object.keys(meta).length < META_ENTRIES_MAX) return null;
  return forbidden(scope, `send an event with ${META_ENTRIES_MAX} entries in meta`, "leave one entry free");
}

function isForServices({ kind, name }: FromBelow): boolean {
  return kind === "status.request" && FOR_SERVICES.test(name);
}

/** Renewals of leases are urgent, and must not wait behind the child's own writes. */
function queueNameOf({ name, urgent }: FromBelow): QueueName {
  if (!isLibraryCall(name)) return "user";
  if (name === STREAM_EXCHANGE) return "streams";
  return urgent ? "urgent" : "library";
}

function queueFull(child: string): Outcome {
  return refused("OVERLOADED", `too many calls of ${child} wait beyond its callsMax: make fewer at once`);
}
