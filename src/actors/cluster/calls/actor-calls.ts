/**
 * The calls of one caller to the actors of one kind, repeated until their deadlines.
 *
 * AQ1. An actor has one request in flight. Calls that are made meanwhile travel together in the next, in their order.
 * AQ2. Every attempt of a call has the same idempotency key.
 * AQ3. An error says `notStarted` only if no attempt can have been committed.
 * AQ4. Waiting calls are bounded, and so are the requests in flight to each shard, and their bytes to each host.
 * AQ5. A call is not repeated because of the size of an answer. Large answers make the next requests shorter.
 * AQ6. Slow steps make the next requests shorter too, so that their calls are answered in time. A long round trip or a
 *      slow commit does not.
 */
import { LinkedSet } from "../../../base/linked-map.js";
import { shardOf } from "../../../../machines/actors/placement.js";
import { runDetached } from "../../../base/async-context.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import { sleep } from "../../../base/async/sleep.js";
import { ActorError, type ActorErrorDetails } from "../../../base/errors.js";
import { propertyOf, textOf } from "../../../base/mishaps.js";
import { CallWindow } from "./call-window.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { decodePayload, encodePayload, payloadBytes } from "../../../tree/protocol/payloads/payload.js";
import { claimedSender } from "../../../statechart/sender-claims.js";
import { onAbort } from "../../../base/shared-listeners.js";
import type { Answered } from "../../shard/steps/steps.js";
import { stepsMsOf, Stopwatch } from "../../shard/steps/stopwatch.js";
import { CallQueue } from "./call-queue.js";
import { attemptInParts } from "./large-answers.js";
import type { ActorOperation, ActorRequest, ItemResult, RequestItem } from "../messages.js";
import { type ActorCall, PendingCall, type PendingCallPort } from "./pending-call.js";
import type { Attempt, LocalHost, Router } from "./router.js";
import { FIRST_HOST_MS, unknownKind } from "./waits.js";
import { ActorShedder, SKIP_REASON } from "./actor-shedder.js";
import { addCallCounts } from "./call-counts.js";
import { replicaContextOf } from "../../../node-api/replica-context.js";

/** The requests in flight to one shard, and the actors that wait for their turn. */
interface Window {
  inFlight: number;
  readonly waiting: LinkedSet<() => void>;
  /** Shared by the actors that wait, until none does. */
  shedder: ActorShedder | null;
}

type BatchAttempt = Attempt<readonly ItemResult[]>;

const ADDS_DATA: ReadonlySet<ActorOperation> = new Set(["create", "import", "send", "createAndSend"]);
const BATCH_MAX = 128;
/** What the answers to one request should take together. They may take more, because an actor can grow. */
const ANSWERS_BYTES = 524_288;
/** Divided among the shards. A single host takes that many with its default `concurrency` and `queueMax`. */
const IN_FLIGHT_MAX = 1_024;
const IN_FLIGHT_PER_SHARD_MIN = 8;
const OWN_HOST_POLL_MS = 20;

export class ActorCalls implements PendingCallPort {
  readonly core: NodeCore;
  readonly #router: Router;
  /** By actor id, in the order of the calls. */
  readonly #queues = new Map<string, CallQueue>();
  readonly #windows = new Map<number, Window>();
  /** By the path of each other host that has requests in flight. */
  readonly #hostWindows = new Map<string, CallWindow>();
  #size = 0;
  /** The size of the latest answer that was measured. It stands in for that of an actor that has not answered yet. */
  #answerBytes = Infinity;

  constructor(router: Router) {
    this.core = router.runtime.core;
    this.#router = router;
    const forgetCounts = addCallCounts(this.core, () => [[router.kind, this.#size]]);
    onAbort(router.ended, () => {
      forgetCounts();
      for (const queue of this.#queues.values()) queue.rejectAll(router.ended.reason);
    });
  }

  /** @throws ActorError, InvalidOptionError, NodeEndedError, the signal's reason; by rejection also CommandError */
  call(call: ActorCall, options: WaitOptions, queueMax: number): Promise<unknown> {
    if (this.core.isOver) this.#router.ended.throwIfAborted();
    if (this.#size >= queueMax) {
      throw this.#error(
        call,
        "ACTOR_OVERLOADED",
        `${this.#size} calls of ${this.core.path} already wait for this kind (queueMax); try again later`,
      ); // AQ4
    }
    const whyActorsFull = replicaContextOf(this.core)?.whyActorsFull;
    const whyFull = whyActorsFull !== undefined && ADDS_DATA.has(call.operation) ? whyActorsFull() : null;
    if (whyFull !== null) throw this.#error(call, "ACTOR_OVERLOADED", whyFull);
    const pending = new PendingCall(this, call, options);
    this.#size++;
    const queue = this.#queues.get(call.id);
    if (queue === undefined) this.#begin(pending);
    else queue.add(pending); // AQ1
    if (queue !== undefined) queue.shedder ??= new ActorShedder(this.core, this.#router.kind);
    return pending.answer;
  }

  ended(pending: PendingCall): void {
    this.#size--;
    this.#queues.get(pending.id)?.delete(pending);
  }

  timedOut(call: PendingCall, timeoutMs: number): ActorError {
    const { isInFlight, mayHaveBegun } = call;
    const router = this.#router;
    if (router.isUnknown) return unknownKind(router, call.id);
    this.#queues.get(call.id)?.shedder?.timedOut(call.id, call);
    const why = router.why(router.shards === 0 ? undefined : shardOf(call.id, router.shards));
    const isUnknown = call.key !== null && (isInFlight || mayHaveBegun); // AQ3
    const reason = `no answer to ${call.operation} within ${timeoutMs} ms: ${why}`;
    return this.#error(call, "ACTOR_UNAVAILABLE", reason, isUnknown ? "unknown" : "notStarted");
  }

  /** Takes a call to an actor that has no other. */
  #begin(pending: PendingCall): void {
    const queue = new CallQueue();
    queue.add(pending);
    this.#queues.set(pending.id, queue);
    const canBeLocal = pending.operation === "send" && this.#router.local !== null && this.#router.shards > 0;
    if (!canBeLocal || !this.#sendLocally(pending, queue)) void this.#work(pending.id, queue, pending);
  }

  /** Spares an event to the caller's own node the request and its promises. Returns false if it needs a request. */
  #sendLocally(pending: PendingCall, queue: CallQueue): boolean {
    const shard = shardOf(pending.id, this.#router.shards);
    const host = this.#router.localOwnerOf(shard);
    const open = host?.openShard(shard);
    if (host === null || open === undefined || !this.#tryEnter(this.#windowOf(shard))) return false;
    const { id, key, data, meta } = pending;
    const sender = claimedSender(pending.sender, this.#router.caller);
    const stopwatch = new Stopwatch();
    // The shard calls these in the middle of its own work, so they must not give it another call at once.
    const caller: Answered = {
      resolve: (answer) => this.#sent(shard, pending, queue, answer, stopwatch.stepsMs),
      reject: (error) => void this.#notSent(host, shard, pending, queue, error),
    };
    pending.isInFlight = true;
    try {
      open.sendFor(caller, id, { event: decodePayload(data, "input"), key: key ?? undefined, meta, sender, stopwatch });
    } catch (error) {
      caller.reject(error);
    }
    return true;
  }

  #sent(shard: number, pending: PendingCall, queue: CallQueue, answer: unknown, stepsMs: number): void {
    pending.resolve(answer);
    this.#router.succeeded(shard);
    this.#leave(shard);
    if (queue.isEmpty) return void this.#queues.delete(pending.id);
    this.#measure(answer);
    const { startedAtMs, timeoutMs } = pending;
    const durationMs = this.core.now() - startedAtMs;
    queue.answered("send", { events: 1, durationMs, stepsMs, timeoutMs, isRepeated: false }); // AQ6
    void Promise.resolve().then(() => this.#work(pending.id, queue));
  }

  async #notSent(
    host: LocalHost,
    shard: number,
    pending: PendingCall,
    queue: CallQueue,
    error: unknown,
  ): Promise<void> {
    await Promise.resolve();
    try {
      await this.#settle(shard, [pending], { value: [host.failure(shard, error)] });
    } catch (thrown) {
      this.#settleThrown([pending], thrown);
    }
    this.#leave(shard);
    await this.#work(pending.id, queue);
  }

  /** Sends the calls to one actor until none is left. It runs in the asynchronous context of `starter`, if given. */
  async #work(id: string, queue: CallQueue, starter?: PendingCall): Promise<void> {
    const router = this.#router;
    let answerBytes: number | undefined;
    while (!queue.isEmpty && router.shards === 0) await this.#discover(queue);
    while (!queue.isEmpty && router.mustAwaitOwnHost) await sleep(router.clock, OWN_HOST_POLL_MS, router.ended);
    while (!queue.isEmpty) {
      const shard = shardOf(id, router.shards);
      const turn = this.#enter(shard, queue);
      if (turn !== null) await turn;
      const messageBytes = this.core.maxBodyBytes();
      const fitting = Math.min(ANSWERS_BYTES, messageBytes / 2) / (answerBytes ?? this.#answerBytes); // AQ5
      let batch: readonly PendingCall[] = [];
      let sentAtMs = 0;
      const nextBatch = (): readonly PendingCall[] => {
        if (queue.shedder !== null) this.#shed(shard, queue, queue.shedder);
        sentAtMs = this.core.now();
        batch = queue.nextBatch(Math.min(BATCH_MAX, Math.floor(fitting)), messageBytes);
        return batch;
      };
      try {
        const attempt = await this.#attemptInTurn(shard, nextBatch, starter);
        const pause = attempt && this.#settle(shard, batch, attempt);
        if (attempt !== null && "value" in attempt && !queue.isEmpty) answerBytes = this.#measure(attempt.value.at(-1));
        if (pause !== null) await pause;
        else if (attempt !== null && "value" in attempt) this.#noteAnswer(queue, batch, attempt.value, sentAtMs);
      } catch (error) {
        this.#settleThrown(batch, error);
      }
      this.#leave(shard);
    }
    this.#queues.delete(id);
  }

  #noteAnswer(queue: CallQueue, batch: readonly PendingCall[], results: readonly ItemResult[], sentAtMs: number): void {
    const { operation, timeoutMs, mayHaveBegun: isRepeated } = batch[0] as PendingCall;
    queue.shedder?.answered(operation, sentAtMs);
    if (queue.isEmpty) return;
    const durationMs = this.core.now() - sentAtMs;
    const stepsMs = stepsMsOf(results);
    queue.answered(operation, { events: batch.length, durationMs, stepsMs, timeoutMs, isRepeated }); // AQ6
  }

  /** Rejects the first calls while they cannot be answered in time, and another call can be sent instead. */
  #shed(shard: number, queue: CallQueue, shedder: ActorShedder): void {
    for (let call = queue.first; call !== null && !call.mayHaveBegun; call = queue.first) {
      const isLast = call.next === null && this.#windowOf(shard).waiting.size === 0;
      if (isLast || !shedder.skips(call.id, call)) return;
      call.reject(this.#error(call, "ACTOR_UNAVAILABLE", SKIP_REASON));
    }
  }

  /** Only answers that other calls wait behind are measured, so a single call pays nothing. */
  #measure(answer: unknown): number {
    try {
      return (this.#answerBytes = encodePayload(answer, "answer").length);
    } catch {
      // An answer of the caller's own node need not be sendable.
      return this.#answerBytes;
    }
  }

  async #discover(queue: CallQueue): Promise<void> {
    const router = this.#router;
    await router.discover().catch((error: unknown) => queue.rejectAll(error));
    if (!router.isUnknown) return;
    for (const pending of queue.toArray()) {
      const isDue = !pending.hasTimeout && this.core.now() >= pending.startedAtMs + FIRST_HOST_MS;
      if (isDue) pending.reject(unknownKind(router, pending.id));
    }
  }

  /** Takes a place in the shard's window. Returns null if the request can be sent at once. */
  #enter(shard: number, queue: CallQueue): Promise<void> | null {
    const window = this.#windowOf(shard);
    if (this.#tryEnter(window)) return this.#router.pauseOf(shard);
    if (window.waiting.size === 0) window.shedder = new ActorShedder(this.core, this.#router.kind);
    queue.shedder ??= window.shedder;
    return new Promise((resolve) => window.waiting.add(resolve));
  }

  #tryEnter(window: Window): boolean {
    if (window.inFlight >= Math.max(IN_FLIGHT_PER_SHARD_MIN, IN_FLIGHT_MAX / this.#router.shards)) return false; // AQ4
    window.inFlight++;
    return true;
  }

  #windowOf(shard: number): Window {
    let window = this.#windows.get(shard);
    if (window === undefined)
      this.#windows.set(shard, (window = { inFlight: 0, waiting: new LinkedSet(), shedder: null }));
    return window;
  }

  #leave(shard: number): void {
    const window = this.#windows.get(shard) as Window;
    const next = window.waiting.first;
    if (next === undefined) return void window.inFlight--;
    window.waiting.delete(next);
    next();
  }

  /** Takes the batch only when the link to the host has space, so a call that ends meanwhile is not sent. Null if none was. */
  #attemptInTurn(
    shard: number,
    nextBatch: () => readonly PendingCall[],
    starter: PendingCall | undefined,
  ): Promise<BatchAttempt | null> {
    const host = this.#router.ownerOf(shard);
    if (host === null || host === this.core.path) return this.#attemptHere(shard, nextBatch(), starter);
    const window =
      this.#hostWindows.get(host) ?? new CallWindow(this.#router.clock, Infinity, () => this.#hostWindows.delete(host));
    this.#hostWindows.set(host, window);
    // Calls to a shard that has moved or backs off must not take the places of other shards.
    const isReady = (): boolean => this.#router.ownerOf(shard) === host && this.#router.pauseOf(shard) === null;
    return window
      .run(async () => (isReady() ? this.#attempt(shard, nextBatch(), window) : null))
      .then((attempt) => attempt ?? this.#afterPause(shard)); // AQ4
  }

  /** A host in this process takes the steps at once, so only a batch of the starter alone keeps its context. */
  #attemptHere(
    shard: number,
    batch: readonly PendingCall[],
    starter: PendingCall | undefined,
  ): Promise<BatchAttempt | null> {
    if (batch.length === 1 && batch[0] === starter) return this.#attempt(shard, batch, null);
    return runDetached(() => this.#attempt(shard, batch, null));
  }

  async #afterPause(shard: number): Promise<null> {
    await this.#router.pauseOf(shard);
    return null;
  }

  #attempt(shard: number, batch: readonly PendingCall[], window: CallWindow | null): Promise<BatchAttempt | null> {
    if (batch.length === 0) return Promise.resolve(null);
    const { id, operation } = batch[0] as PendingCall;
    const items = batch.map(itemOf); // AQ2
    const request: ActorRequest = { id, items };
    for (const pending of batch) pending.isInFlight = true;
    const attempt: Promise<BatchAttempt> = attemptInParts(this.#router, shard, operation, request); // AQ5
    return window?.measure(request, attempt) ?? attempt;
  }

  /** Ends the calls that were answered. Returns the pause before the others are repeated, if they need one. */
  #settle(shard: number, batch: readonly PendingCall[], attempt: Attempt<readonly ItemResult[]>): Promise<void> | null {
    if (!("value" in attempt)) {
      for (const pending of batch) pending.landed(attempt.mayHaveBegun);
      return this.#router.backOff(shard);
    }
    const results = attempt.value;
    batch.forEach((pending, place) => settle(pending, results[place] as ItemResult));
    // If the first call has ended, the shard works: the host has at most held back the calls behind a failed one.
    const first = results[0] as ItemResult;
    if ("error" in first && first.error.code === "ACTOR_UNAVAILABLE")
      return this.#router.backOff(shard, first.error.reason);
    this.#router.succeeded(shard);
    return null;
  }

  /** Rejects the calls of an attempt that threw. */
  #settleThrown(batch: readonly PendingCall[], error: unknown): void {
    for (const pending of batch) pending.landed(mayHaveRun(error));
    for (const pending of batch) this.#fail(pending, error);
  }

  #fail(pending: PendingCall, error: unknown): void {
    const isMisleading = pending.mayHaveBegun && !mayHaveRun(error); // AQ3
    pending.reject(isMisleading ? this.#error(pending, "ACTOR_UNAVAILABLE", textOf(error), "unknown") : error);
  }

  #error(
    { id }: ActorCall,
    code: ActorErrorDetails["code"],
    reason: string,
    outcome: ActorError["outcome"] = "notStarted",
  ): ActorError {
    return new ActorError({ code, kind: this.#router.kind, id, reason, outcome });
  }
}

function itemOf({ key, data, meta, sender }: PendingCall): RequestItem {
  const item = { key, data: payloadBytes(data), meta };
  return sender === undefined ? item : { ...item, sender };
}

function settle(pending: PendingCall, result: ItemResult): void {
  if ("value" in result) return pending.resolve(result.value);
  pending.landed(result.error.outcome === "unknown");
  if (result.error.code === "ACTOR_UNAVAILABLE") return;
  // An unanswered attempt may still arrive, and succeed where this one has failed (AQ3).
  pending.reject(new ActorError({ ...result.error, outcome: pending.mayHaveBegun ? "unknown" : "notStarted" }));
}

function mayHaveRun(error: unknown): boolean {
  return (propertyOf(error, "status") ?? "notStarted") !== "notStarted";
}
