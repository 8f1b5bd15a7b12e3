/**
 * The calls of one caller to the actors of one kind, repeated until their deadlines.
 *
 * AQ1. An actor has one request in flight. Calls that are made meanwhile travel together in the next, in their order.
 * AQ2. Every attempt of a call has the same idempotency key.
 * AQ3. An error says `notStarted` only if no attempt can have been committed.
 * AQ4. Waiting calls are bounded, and so are the requests in flight to each shard.
 */
import { shardOf } from "../../../machines/actors/placement.js";
import type { Deadline, WaitOptions } from "../../async/deadline.js";
import { ActorError, type ActorErrorDetails } from "../../errors.js";
import { codeOf, propertyOf, textOf } from "../../mishaps.js";
import type { ActorOperation, ItemResult, RequestItem } from "./messages.js";
import type { Router } from "./router.js";
import { beginWait } from "./waits.js";

export interface ActorCall extends RequestItem {
  readonly operation: ActorOperation;
  readonly id: string;
}

interface Pending extends ActorCall {
  readonly deadline: Deadline;
  readonly resolve: (value: unknown) => void;
  isInFlight: boolean;
  mayHaveBegun: boolean;
}

/** The requests in flight to one shard, and the actors that wait for their turn. */
interface Window {
  inFlight: number;
  readonly waiting: Set<() => void>;
}

const BATCH_MAX = 128;
const BATCH_BYTES_MAX = 32_768;
/** Divided among the shards. A single host takes that many with its default `concurrency` and `queueMax`. */
const IN_FLIGHT_MAX = 1_024;
const IN_FLIGHT_PER_SHARD_MIN = 8;

export class ActorCalls {
  readonly #router: Router;
  /** By actor id, in the order of the calls. */
  readonly #queues = new Map<string, Set<Pending>>();
  readonly #windows = new Map<number, Window>();
  #size = 0;

  constructor(router: Router) {
    this.#router = router;
  }

  /** @throws ActorError, InvalidOptionError, CommandError, NodeEndedError, the signal's reason */
  async call(call: ActorCall, options: WaitOptions, queueMax: number): Promise<unknown> {
    const { core } = this.#router.runtime;
    if (this.#size >= queueMax) {
      throw this.#error(call, "ACTOR_OVERLOADED", `${this.#size} calls of ${core.path} already wait for this kind`); // AQ4
    }
    const timedOut = (timeoutMs: number): Error => this.#timedOut(pending, timeoutMs);
    const purpose = { id: call.id, defaultMs: core.options.commandTimeoutMs, timedOut };
    const deadline = beginWait(this.#router, options, purpose);
    let resolve: Pending["resolve"] = () => {};
    const answer = new Promise((settle) => (resolve = settle));
    const { operation, id, key, data } = call;
    const pending: Pending = { operation, id, key, data, deadline, resolve, isInFlight: false, mayHaveBegun: false };
    const { ownCalls } = core;
    ownCalls.underWay++;
    this.#size++;
    try {
      if (!deadline.isOver) this.#enqueue(pending);
      return await deadline.race(answer);
    } finally {
      deadline.close();
      this.#queues.get(id)?.delete(pending);
      this.#size--;
      ownCalls.underWay--;
    }
  }

  #enqueue(pending: Pending): void {
    const queue = this.#queues.get(pending.id);
    if (queue !== undefined) return void queue.add(pending); // AQ1
    const first = new Set([pending]);
    this.#queues.set(pending.id, first);
    void this.#work(pending.id, first);
  }

  /** Sends the calls to one actor until none is left. */
  async #work(id: string, queue: Set<Pending>): Promise<void> {
    const router = this.#router;
    let batchMax = BATCH_MAX;
    while (queue.size > 0 && !router.ended.aborted) {
      if (router.shards === 0) {
        await router.discover().catch((error: unknown) => this.#reject([...queue], queue, error));
        continue;
      }
      const shard = shardOf(id, router.shards);
      const turn = this.#enter(shard);
      if (turn !== null) await turn;
      const batch = nextBatch(queue, batchMax);
      try {
        if (batch.length > 0) await this.#send(shard, batch, queue);
      } catch (error) {
        if (codeOf(error) === "RESULT_NOT_SENDABLE" && batch.length > 1) batchMax = 1;
        else this.#reject(batch, queue, error);
      }
      this.#leave(shard);
    }
    this.#queues.delete(id);
  }

  /** Takes a place in the shard's window. Returns null if the request can be sent at once. */
  #enter(shard: number): Promise<void> | null {
    let window = this.#windows.get(shard);
    if (window === undefined) this.#windows.set(shard, (window = { inFlight: 0, waiting: new Set() }));
    const { waiting } = window;
    if (window.inFlight >= Math.max(IN_FLIGHT_PER_SHARD_MIN, IN_FLIGHT_MAX / this.#router.shards)) {
      return new Promise((resolve) => waiting.add(resolve)); // AQ4
    }
    window.inFlight++;
    return this.#router.pauseOf(shard);
  }

  #leave(shard: number): void {
    const window = this.#windows.get(shard) as Window;
    const [next] = window.waiting;
    if (next === undefined) return void window.inFlight--;
    window.waiting.delete(next);
    next();
  }

  /** Makes one attempt, and backs off if calls of the batch remain. */
  async #send(shard: number, batch: readonly Pending[], queue: Set<Pending>): Promise<void> {
    const router = this.#router;
    const { id, operation } = batch[0] as Pending;
    const request = { id, items: batch.map(({ key, data }) => ({ key, data })) }; // AQ2
    for (const pending of batch) pending.isInFlight = true;
    const attempt = await router.attempt<readonly ItemResult[]>(shard, operation, request).catch((error: unknown) => {
      const mayHaveBegun = (propertyOf(error, "status") ?? "notStarted") !== "notStarted";
      for (const pending of batch) landed(pending, mayHaveBegun);
      throw error;
    });
    if (!("value" in attempt)) {
      for (const pending of batch) landed(pending, attempt.mayHaveBegun);
      return router.backOff(shard);
    }
    let why: string | undefined;
    for (const [place, pending] of batch.entries()) {
      why = this.#settle(pending, attempt.value[place] as ItemResult, queue) ?? why;
    }
    // If the first call has ended, the shard works: the host has only held back the calls behind a failed one.
    const isStuck = why !== undefined && isUnavailable(attempt.value[0] as ItemResult);
    return isStuck ? router.backOff(shard, why) : router.succeeded(shard);
  }

  /** Returns why the call has to be repeated, or undefined if it has ended. */
  #settle(pending: Pending, result: ItemResult, queue: Set<Pending>): string | undefined {
    landed(pending, "error" in result && result.error.outcome === "unknown");
    if (isUnavailable(result)) return result.error.reason;
    queue.delete(pending);
    // An unanswered attempt may still arrive, and succeed where this one has failed (AQ3).
    const outcome = pending.mayHaveBegun ? "unknown" : "notStarted";
    if ("error" in result) pending.deadline.end(new ActorError({ ...result.error, outcome }));
    else pending.resolve(result.value);
    return undefined;
  }

  #reject(batch: readonly Pending[], queue: Set<Pending>, error: unknown): void {
    for (const pending of batch) {
      queue.delete(pending);
      const isMisleading = pending.mayHaveBegun && (propertyOf(error, "status") ?? "notStarted") === "notStarted";
      pending.deadline.end(isMisleading ? this.#error(pending, "ACTOR_UNAVAILABLE", textOf(error), "unknown") : error); // AQ3
    }
  }

  #timedOut(pending: Pending, timeoutMs: number): ActorError {
    const router = this.#router;
    const why = router.why(router.shards === 0 ? undefined : shardOf(pending.id, router.shards));
    const isUnknown = pending.key !== null && (pending.isInFlight || pending.mayHaveBegun); // AQ3
    const reason = `no answer to ${pending.operation} within ${timeoutMs} ms: ${why}`;
    return this.#error(pending, "ACTOR_UNAVAILABLE", reason, isUnknown ? "unknown" : "notStarted");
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

/** Notes the end of an attempt. A read changes nothing, whatever became of it. */
function landed(pending: Pending, mayHaveBegun: boolean): void {
  pending.isInFlight = false;
  pending.mayHaveBegun ||= mayHaveBegun && pending.key !== null;
}

function isUnavailable(result: ItemResult): result is { error: ActorErrorDetails & { code: "ACTOR_UNAVAILABLE" } } {
  return "error" in result && result.error.code === "ACTOR_UNAVAILABLE";
}

/** The first calls of a queue that have the same operation. */
function nextBatch(queue: Set<Pending>, batchMax: number): readonly Pending[] {
  const batch: Pending[] = [];
  let bytes = 0;
  for (const pending of queue) {
    if (pending.deadline.isOver) {
      queue.delete(pending);
      continue;
    }
    bytes += pending.data.length + (pending.key?.length ?? 0);
    const [first] = batch;
    if (first && (first.operation !== pending.operation || batch.length >= batchMax || bytes > BATCH_BYTES_MAX)) break;
    batch.push(pending);
  }
  return batch;
}
