/**
 * The events and reads of one replica, to live actors in any replica.
 *
 * LC1. An id has one request in flight. Calls that are made meanwhile travel together in the next, in their order.
 * LC2. An event that may have arrived is repeated only to the same start of the id, which knows its number.
 * LC3. An error says `notStarted` only if no attempt can have been applied.
 */
import { LinkedSet } from "../../base/linked-map.js";
import { runDetached } from "../../base/async-context.js";
import { propertyOf, textOf } from "../../base/mishaps.js";
import { claimBytesOf } from "../../statechart/sender-claims.js";
import { senderOf } from "../../statechart/steps/step-marks.js";
import type { LiveRoute } from "../directory/live-protocol.js";
import { answerItem, answerItems } from "./answer-send.js";
import type { LiveCallOptions } from "./api.js";
import { type LiveClient, mayPass } from "./client.js";
import { roomBytesOf } from "./encoded-views.js";
import { ExitedHosts } from "./exited-hosts.js";
import type { LocalActors } from "./local-actors.js";
import {
  type Address,
  BATCH_MAX,
  failed,
  keyOf,
  liveError,
  type Result,
  SEND,
  type SendItem,
  type SendRequest,
} from "./messages.js";
import { ActorShedder, SKIP_REASON } from "../cluster/calls/actor-shedder.js";
import { BatchLimit, stepsMaxMsFor } from "../cluster/calls/batch-limit.js";
import { stepsMsOf } from "../shard/steps/stopwatch.js";
import { addCallCounts } from "../cluster/calls/call-counts.js";
import type { TimedCall } from "../../tree/calls/load-shedder.js";

export interface LiveCall extends Address, Omit<SendItem, "number"> {
  readonly queueMax: number;
  /** Given if the event is a question. */
  readonly replyTo: string | undefined;
}

interface Pending extends SendItem, TimedCall {
  readonly replyTo: string | undefined;
  /** The actor that may have applied the event; null if none has. */
  sentTo: LiveRoute | null;
  /** Null says that there is no actor. */
  resolve(result: Result | null): void;
  reject(error: unknown): void;
}

interface Queue extends Address {
  readonly key: string;
  readonly calls: LinkedSet<Pending>;
  why: string;
  /** Counts the loops that have worked on it. Only the latest may send. */
  turn: number;
  /** Whether its request in flight is to an actor in this replica. */
  isLocal: boolean;
  /** Set once a call has waited behind another. */
  shedder: ActorShedder | null;
  /** Set once a request was answered while further calls waited. */
  batchLimit: BatchLimit | null;
}

/** Sends one request. Resolves with null if the actor is not there. */
type Request = (batch: Pick<SendRequest, "caller" | "items" | "stepsMaxMs">) => Promise<readonly Result[] | null>;

const ITEM_BYTES = 96;

export class LiveCalls {
  readonly #client: LiveClient;
  readonly #actors: LocalActors;
  readonly #queues = new Map<string, Queue>();
  readonly #exitedHosts: ExitedHosts;
  #numbers = 0;

  constructor(client: LiveClient, actors: LocalActors) {
    this.#client = client;
    this.#actors = actors;
    this.#exitedHosts = new ExitedHosts(client.runtime);
    addCallCounts(client.core, () => Array.from(this.#queues.values(), ({ kind, calls }) => [kind, calls.size]));
  }

  /** Resolves with null if there is no actor. @throws ActorError, InvalidOptionError, NodeEndedError, the signal's reason */
  async call(call: LiveCall, options: LiveCallOptions): Promise<Result | null> {
    const { kind, id, event, idempotencyKey, sender, queueMax, replyTo } = call;
    const { core } = this.#client;
    const key = keyOf(call);
    const queue = this.#queues.get(key) ?? {
      kind,
      id,
      key,
      calls: new LinkedSet<Pending>(),
      why: "it has not answered",
      turn: 0,
      isLocal: false,
      shedder: null,
      batchLimit: null,
    };
    if (queue.calls.size >= queueMax)
      throw liveError(call, "ACTOR_OVERLOADED", `${queueMax} calls already wait for it (queueMax); try again later`);
    let pending: Pending | undefined;
    const timedOut = (reason: string): Error => liveError(call, "ACTOR_UNAVAILABLE", reason, giveUp(queue, pending));
    using deadline = this.#client.deadline(options, timedOut, () => queue.why);
    if (deadline.isOver) deadline.signal.throwIfAborted();
    const actor = this.#queues.has(key) ? undefined : this.#actors.get(call);
    if (actor?.answersAtOnce === true) {
      // Queued, it could be overtaken by a later event through the actor's handle.
      const item = { number: ++this.#numbers, event, idempotencyKey, sender };
      return answerItem(actor, core.boot, senderOf(core.path), item, roomBytesOf(core));
    }
    const name = event === null ? "get" : "send";
    const timeoutMs = options.timeoutMs ?? core.options.commandTimeoutMs;
    const deadlineAtMs = core.now() + timeoutMs;
    if (queue.calls.size > 0) queue.shedder ??= new ActorShedder(core, kind);
    const answer = new Promise<Result | null>((resolve, reject) => {
      pending = {
        number: ++this.#numbers,
        event,
        idempotencyKey,
        sender,
        replyTo,
        sentTo: null,
        name,
        timeoutMs,
        deadlineAtMs,
        resolve,
        reject,
      };
      queue.calls.add(pending);
    });
    if (!this.#queues.has(key)) void this.#work(queue); // LC1
    try {
      return await deadline.race(answer);
    } finally {
      queue.calls.delete(pending as Pending);
    }
  }

  /** The id's actor is here now, so its calls no longer wait for the root or another replica. */
  started(address: Address): void {
    const queue = this.#queues.get(keyOf(address));
    if (queue?.isLocal === false) void runDetached(() => this.#work(queue));
  }

  /** Takes the queue over from an earlier call of this method. */
  async #work(queue: Queue): Promise<void> {
    const client = this.#client;
    const turn = ++queue.turn;
    const isMine = (): boolean => queue.turn === turn;
    this.#queues.set(queue.key, queue);
    let isFirst = true;
    for (let failures = 0; isMine() && queue.calls.size > 0 && !client.ended.aborted;) {
      // Later attempts carry the events of other callers than the one that has started this loop.
      const attempt = isFirst ? this.#attempt(queue, isMine) : runDetached(() => this.#attempt(queue, isMine));
      isFirst = false;
      const isAnswered = await attempt.catch((error: unknown) => isMine() && this.#failed(queue, error));
      if (isAnswered) failures = 0;
      else await client.pause(failures++);
    }
    if (isMine()) this.#queues.delete(queue.key);
  }

  async #attempt(queue: Queue, isMine: () => boolean): Promise<boolean> {
    const { core, locator } = this.#client;
    const actor = this.#actors.get(queue);
    queue.isLocal = actor !== undefined;
    if (actor !== undefined) {
      const route = { path: core.path, boot: core.boot, serial: actor.serial };
      return await this.#send(queue, route, (batch) =>
        answerItems(actor, batch, senderOf(core.path), roomBytesOf(core)),
      );
    }
    // The root's answer may be older than a call that is made while it is on its way.
    const lastNumber = this.#numbers;
    const route = locator.kept(queue.key) ?? (await locator.find(queue.key));
    if (!isMine()) return true;
    if (route === null) {
      for (const pending of queue.calls) if (pending.number <= lastNumber) this.#gone(queue, pending);
      return true;
    }
    const { kind, id } = queue;
    const request: Request = ({ caller, items, stepsMaxMs }) => {
      const input: SendRequest = { kind, id, boot: route.boot, serial: route.serial, caller, items, stepsMaxMs };
      return this.#client.call(route.path, SEND, input, { key: queue.key });
    };
    const send = async (): Promise<boolean> => !isMine() || (await this.#send(queue, route, request, lastNumber));
    const isAnswered = route.path !== core.path && (await this.#client.inTurn(route.path, send));
    if (!isAnswered) locator.forget(queue.key);
    return isAnswered;
  }

  /** Returns false if the actor is not there. */
  async #send(queue: Queue, route: LiveRoute, request: Request, lastNumber = Infinity): Promise<boolean> {
    const batch = this.#nextBatch(queue, route, lastNumber);
    if (batch.length === 0) return true;
    const { core } = this.#client;
    const { name, timeoutMs } = batch[0] as Pending;
    const isRepeated = batch.some(({ sentTo }) => sentTo !== null);
    const fresh = batch.filter(({ sentTo, event }) => sentTo === null && event !== null);
    for (const pending of fresh) pending.sentTo = route;
    const items = batch.map(itemOf);
    const sentAtMs = core.now();
    let results: readonly Result[] | null;
    try {
      results = await request({ caller: core.boot, items, stepsMaxMs: Math.ceil(stepsMaxMsFor(timeoutMs)) });
    } catch (error) {
      if (propertyOf(error, "status") === "notStarted") for (const pending of fresh) pending.sentTo = null; // LC3
      throw error;
    }
    for (const pending of fresh) pending.sentTo = null;
    for (const [place, result] of (results ?? []).entries()) this.#answered(queue, batch[place] as Pending, result);
    if (results === null) return false;
    if (route.path !== core.path) this.#followQuestions(queue, batch.slice(0, results.length), route);
    queue.shedder?.answered(name, sentAtMs);
    if (queue.calls.size === 0 || results.length === 0) return true;
    const durationMs = core.now() - sentAtMs;
    queue.batchLimit ??= new BatchLimit();
    queue.batchLimit.answered({
      events: results.length,
      durationMs,
      stepsMs: stepsMsOf(results),
      timeoutMs,
      isRepeated,
    });
    return true;
  }

  #followQuestions({ key }: Queue, taken: readonly Pending[], route: LiveRoute): void {
    for (const { replyTo } of taken) if (replyTo !== undefined) this.#exitedHosts.follow(replyTo, key, route);
  }

  #nextBatch(queue: Queue, route: LiveRoute, lastNumber: number): Pending[] {
    const batch: Pending[] = [];
    let roomBytes = roomBytesOf(this.#client.core);
    for (const pending of queue.calls) {
      if (batch.length === BATCH_MAX || roomBytes <= 0 || pending.number > lastNumber) break;
      const { sentTo, event, idempotencyKey, sender } = pending;
      if (sentTo !== null && (sentTo.boot !== route.boot || sentTo.serial !== route.serial)) {
        this.#gone(queue, pending); // LC2
        continue;
      }
      if (batch.length === 0 && skip(queue, pending)) continue;
      if (batch.length >= (queue.batchLimit?.eventsMax((batch[0] ?? pending).timeoutMs) ?? Infinity)) break;
      roomBytes -= ITEM_BYTES + (event?.length ?? 0) + 3 * (idempotencyKey?.length ?? 0) + claimBytesOf(sender);
      batch.push(pending);
    }
    return batch;
  }

  #answered(queue: Queue, pending: Pending, result: Result): void {
    const isUnsure = "error" in result && pending.sentTo !== null;
    // An event that waited for an actor which has ended is for its successor.
    if ("error" in result && result.error.code === "ACTOR_NOT_FOUND") return;
    queue.calls.delete(pending);
    pending.resolve(isUnsure ? { error: { ...result.error, outcome: "unknown" } } : result); // LC3
  }

  #gone(queue: Queue, pending: Pending): void {
    const reason = "this live actor has ended or was replaced before it answered the event";
    queue.calls.delete(pending);
    pending.resolve(pending.sentTo === null ? null : failed(liveError(queue, "ACTOR_NOT_FOUND", reason, "unknown")));
  }

  #failed(queue: Queue, error: unknown): false {
    this.#client.locator.forget(queue.key);
    queue.why = textOf(error);
    if (mayPass(error)) return false;
    for (const pending of queue.calls) {
      pending.reject(pending.sentTo === null ? error : liveError(queue, "ACTOR_UNAVAILABLE", queue.why, "unknown"));
    }
    queue.calls.clear();
    return false;
  }
}

function itemOf({ number, event, idempotencyKey, sender }: Pending): SendItem {
  return sender === undefined ? { number, event, idempotencyKey } : { number, event, idempotencyKey, sender };
}

/** Takes the call out of its queue at once, so that its outcome stays true (LC3). An answered call has already left it. */
function giveUp(queue: Queue, pending: Pending | undefined): "notStarted" | "unknown" {
  if (pending === undefined) return "notStarted";
  queue.shedder?.timedOut(queue.id, pending);
  const wasWaiting = queue.calls.delete(pending);
  return wasWaiting && pending.sentTo === null ? "notStarted" : "unknown";
}

/** Rejects a call that cannot be answered in time, if another can be sent instead. Returns whether it did. */
function skip(queue: Queue, pending: Pending): boolean {
  if (pending.sentTo !== null || queue.calls.size === 1 || queue.shedder?.skips(queue.id, pending) !== true)
    return false;
  queue.calls.delete(pending);
  pending.reject(liveError(queue, "ACTOR_UNAVAILABLE", SKIP_REASON, "notStarted"));
  return true;
}
