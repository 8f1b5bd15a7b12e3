/**
 * What a queue does about each operation whose calls time out in running handlers. Without `concurrency`, it limits the
 * operation if those handlers fail. Where no limit acts, it warns. A number that the user has set is exact, so only the
 * warning names a lower one.
 */
import { isAtDeadline, type TimedCall } from "../../calls/load-shedder.js";
import type { NodeCore } from "../core/core.js";
import { LastingQueue } from "./lasting-queue.js";
import { LONGER_TIMEOUT, SET_CONCURRENCY, SPREAD } from "./late-successes.js";
import { OperationLimit, type Run } from "./operation-limit.js";
import { addLimit } from "../core/handler-limits.js";

export interface OperationLimitsPort {
  /** Counts the waiting calls of an operation to which a limit would apply. */
  countWaiting(name: string): number;
  /** A limit has ended, although calls may wait for it. */
  lifted(): void;
  lost(name: string): void;
}

export class OperationLimits {
  readonly #core: NodeCore;
  readonly #port: OperationLimitsPort;
  readonly #all = new Map<string, OperationLimit>();
  readonly #inForce = new Map<string, OperationLimit>();
  /** Made for the first handler that ends late. */
  #queues: Map<string, LastingQueue> | null = null;

  constructor(core: NodeCore, port: OperationLimitsPort) {
    this.#core = core;
    this.#port = port;
    addLimit(core, this);
  }

  get isAnyInForce(): boolean {
    return this.#inForce.size > 0;
  }

  get lowest(): number {
    this.expire(this.#core.now());
    return Math.min(...Array.from(this.#inForce.values(), ({ value }) => value));
  }

  /** The calls that wait because their operations have reached their limits. */
  get blockedCalls(): number {
    let count = 0;
    for (const limit of this.#inForce.values()) if (limit.free <= 0) count += limit.waiting;
    return count;
  }

  get isAnyCrowded(): boolean {
    for (const limit of this.#inForce.values()) if (limit.isCrowded) return true;
    return false;
  }

  /** Returns the operation's limit while it is in force. */
  get(name: string): OperationLimit | undefined {
    return this.#inForce.get(name);
  }

  expire(nowMs: number): void {
    if (!this.isAnyInForce) return;
    for (const [name, limit] of this.#inForce) {
      limit.expire(nowMs);
      if (limit.value === Infinity) this.#inForce.delete(name);
    }
  }

  start({ name, timeoutMs }: TimedCall): Run {
    let limit = this.#all.get(name);
    if (limit === undefined) {
      limit = new OperationLimit();
      this.#all.set(name, limit);
    }
    return limit.start(timeoutMs);
  }

  /** Notes a success before the deadline. */
  answered({ name }: TimedCall, run: Run, startedAtMs: number, nowMs: number): void {
    this.expire(nowMs);
    run.limit.answered(run, nowMs - startedAtMs, nowMs);
    this.#queues?.get(name)?.answered(nowMs);
  }

  /** Notes a handler that has failed, or has succeeded after its call had ended. */
  unanswered(call: TimedCall, run: Run, hasFailed: boolean, startedAtMs: number, nowMs: number): void {
    this.expire(nowMs);
    if (!isAtDeadline(call, nowMs)) return;
    const { limit } = run;
    const hadMs = call.deadlineAtMs - startedAtMs;
    // A limit that has not helped shows that the failures come from no queue.
    const isWatched = limit.value === Infinity && !(hasFailed && limit.isInDoubt);
    const isQueueLasting = isWatched && this.#queueOf(call.name, limit).late(run, hasFailed, hadMs, nowMs);
    if (!this.#core.options.isConcurrencySet) {
      limit.late(run, { hasFailed, hadMs, isQueueLasting }, nowMs);
      this.#enforce(call.name, limit);
    }
    if (isQueueLasting && limit.value === Infinity) this.#port.lost(call.name);
  }

  /** What the warning of an overload advises, if the operation's calls wait inside its handlers or for its limit. */
  remedy(name: string): string | undefined {
    const limit = this.#all.get(name);
    if (limit === undefined) return undefined;
    if (limit.value !== Infinity)
      return `it now runs ${limit.value} of these handlers at once; ${SET_CONCURRENCY}, ${SPREAD}`;
    if (this.#queues?.get(name)?.isSeen(this.#core.now()) !== true) return undefined;
    const { isConcurrencySet } = this.#core.options;
    const first = isConcurrencySet ? `lower its concurrency to about ${limit.fitting}` : SET_CONCURRENCY;
    return `they time out inside its handlers; ${first}, ${LONGER_TIMEOUT}, ${SPREAD}`;
  }

  #enforce(name: string, limit: OperationLimit): void {
    if (limit.value === Infinity) {
      if (this.#inForce.delete(name)) this.#port.lifted();
    } else if (!this.#inForce.has(name)) {
      limit.waiting = this.#port.countWaiting(name);
      this.#inForce.set(name, limit);
    }
  }

  #queueOf(name: string, { load }: OperationLimit): LastingQueue {
    this.#queues ??= new Map();
    const queue = this.#queues.get(name) ?? new LastingQueue(load);
    this.#queues.set(name, queue);
    return queue;
  }
}
