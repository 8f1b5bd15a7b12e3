/**
 * Runs one change for each of many actors, at a bounded rate and concurrency. It keeps no state outside the caller, so
 * an interrupted run is continued by starting another.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import { sleep } from "../../../base/async/sleep.js";
import { ActorError } from "../../../base/errors.js";
import { callUser, codeOf, surfaceOnce, textOf } from "../../../base/mishaps.js";
import { abortSignal, callable, delay, positiveInteger, record, knownKeys } from "../../../base/option-checks.js";
import type { AllNames } from "../../../base/option-names.js";
import type { ActorCallOptions } from "../api.js";
import type { ActorBulkOptions, ActorBulkResult } from "./bulk-api.js";
import type { Router } from "../calls/router.js";

export interface BulkSettings extends Pick<ActorBulkOptions, "onProgress"> {
  readonly concurrency: number;
  readonly perSecondMax: number;
  /** For each call. */
  readonly wait: ActorCallOptions;
}

export interface BulkWork {
  readonly ids: AsyncIterable<string>;
  /** It is asked only if the caller wants progress. */
  total(): Promise<number>;
  /** Resolves with false if the actor needed no change. */
  change(id: string): Promise<boolean>;
}

/** The calls to one shard. */
interface ShardCalls {
  inFlight: number;
  /** How many of the latest have timed out in a row, and the error of the last one. */
  timeouts: number;
  error: unknown;
}

const OPTIONS = ["concurrency", "perSecondMax", "onProgress", "timeoutMs", "signal"] as const;
export const FAILURES_MAX = 100;
/** After so many timeouts in a row, a shard gets one call at a time, and its other actors fail without a wait. */
const TIMEOUTS_MAX = 3;
/** How far the run may catch up after a late timer, in milliseconds. */
const CATCH_UP_MS = 20;

/** The names that an operation has beside those of every bulk operation. */
export type OwnNames<Options, Name extends string> = AllNames<Options, Name, (typeof OPTIONS)[number]>;

/** @throws InvalidOptionError */
export function resolveBulkOptions<Options extends ActorBulkOptions, Name extends string = never>(
  options: Options,
  more: OwnNames<Options, Name>,
): BulkSettings {
  knownKeys("options", record("options", options), [...OPTIONS, ...more]);
  const { concurrency = 32, perSecondMax = 1_000, onProgress, timeoutMs, signal } = options;
  return {
    concurrency: positiveInteger("concurrency", concurrency),
    perSecondMax: perSecondMax === Infinity ? Infinity : positiveInteger("perSecondMax", perSecondMax),
    onProgress: onProgress === undefined ? undefined : callable("onProgress", onProgress),
    wait: {
      ...(timeoutMs !== undefined && { timeoutMs: delay("timeoutMs", timeoutMs) }),
      ...(signal !== undefined && { signal: abortSignal("signal", signal) }),
    },
  };
}

export class BulkRun {
  readonly #router: Router;
  readonly #settings: BulkSettings;
  readonly #work: BulkWork;
  readonly #shards = new Map<number, ShardCalls>();
  readonly #running = new Set<Promise<void>>();
  readonly #complain = surfaceOnce("onProgress failed");
  #result: ActorBulkResult = { count: 0, skipped: 0, failed: 0, failures: [] };
  #total = 0;
  #nextAtMs: number;
  /** An error that every other actor would meet too. */
  #fatal: { readonly error: unknown } | null = null;
  #onSettled = (): void => {};

  constructor(router: Router, settings: BulkSettings, work: BulkWork) {
    this.#router = router;
    this.#settings = settings;
    this.#work = work;
    this.#nextAtMs = router.clock.now();
  }

  /** @throws what a query throws, the signal's reason, NodeEndedError, CommandError if `authorize` forbids the change */
  async run(): Promise<ActorBulkResult> {
    if (this.#settings.onProgress !== undefined) this.#total = await this.#work.total();
    try {
      for await (const id of this.#work.ids) {
        await this.#nextTurn();
        if (this.#fatal !== null) break;
        this.#start(id);
      }
    } finally {
      await Promise.all(this.#running);
    }
    if (this.#fatal !== null) throw this.#fatal.error;
    return this.#result;
  }

  async #nextTurn(): Promise<void> {
    const { concurrency, perSecondMax, wait } = this.#settings;
    const { clock } = this.#router;
    while (this.#running.size >= concurrency) await new Promise<void>((resolve) => (this.#onSettled = resolve));
    const leftMs = this.#nextAtMs - clock.now();
    if (leftMs > 0) await sleep(clock, leftMs, wait.signal);
    this.#nextAtMs = Math.max(this.#nextAtMs, clock.now() - CATCH_UP_MS) + 1_000 / perSecondMax;
    wait.signal?.throwIfAborted();
  }

  #start(id: string): void {
    const running: Promise<void> = this.#change(id)
      .then(
        (isChanged) => this.#count(isChanged ? "count" : "skipped"),
        (error: unknown) => this.#fail(id, error),
      )
      .finally(() => {
        this.#running.delete(running);
        this.#onSettled();
      });
    this.#running.add(running);
  }

  /** Without this limit, the actors of one unreachable shard would soon take up all the concurrency. */
  async #change(id: string): Promise<boolean> {
    const shard = shardOf(id, this.#router.shards);
    const calls = this.#shards.get(shard) ?? { inFlight: 0, timeouts: 0, error: undefined };
    this.#shards.set(shard, calls);
    if (calls.timeouts >= TIMEOUTS_MAX && calls.inFlight > 0) throw calls.error;
    calls.inFlight++;
    try {
      const isChanged = await this.#work.change(id);
      calls.timeouts = 0;
      return isChanged;
    } catch (error) {
      calls.timeouts = codeOf(error) === "ACTOR_UNAVAILABLE" ? calls.timeouts + 1 : 0;
      calls.error = error;
      throw error;
    } finally {
      calls.inFlight--;
    }
  }

  #fail(id: string, error: unknown): void {
    const code = codeOf(error);
    if (this.#settings.wait.signal?.aborted === true || this.#router.ended.aborted || code === "FORBIDDEN") {
      this.#fatal ??= { error };
      return;
    }
    const { failures } = this.#result;
    const reason = error instanceof ActorError ? error.reason : textOf(error);
    if (failures.length < FAILURES_MAX)
      this.#result = { ...this.#result, failures: [...failures, { id, code, reason }] };
    this.#count("failed");
  }

  #count(outcome: "count" | "skipped" | "failed"): void {
    const result = (this.#result = { ...this.#result, [outcome]: this.#result[outcome] + 1 });
    const { onProgress } = this.#settings;
    if (onProgress === undefined) return;
    const total = Math.max(this.#total, result.count + result.skipped + result.failed);
    callUser(onProgress, { ...result, total }, this.#complain);
  }
}
