/**
 * The end of one shard's invocations: first no promise starts and the running ones may finish, then nothing starts.
 * A move for balance is not urgent, so it first waits for a quiet moment, while invocations start as usual.
 *
 * AWD1. Each promise gets `finishTimeoutMs`. A move holds new promises back only if that time had no quiet moment.
 * AWD2. An invocation that a crash has marked is on probation until it ends or has run for `HEALTHY_MS`, and keeps its
 *      shard here. So a pod in a crash loop cannot mark it again, and one that does kill its process kills this one too.
 */
import { HEALTHY_MS } from "../../../../machines/actors/progress.js";
import type { Clock, Timer } from "../../../base/time/clock.js";

/** Leaves time for an invocation that has to wait before it starts. */
const PROBATION_WAIT_MAX_MS = 2 * HEALTHY_MS;

interface Move {
  readonly finishTimeoutMs: number;
  readonly close: () => void;
  /** The promises that ran when the move was planned. The wait counts as their time to finish. */
  readonly earlier: readonly object[];
  readonly timers: readonly Timer[];
  readonly waitsFor: Set<"promises" | "probation">;
}

export class WindDown {
  /** True once no invocation may start. */
  isOver = false;
  readonly #clock: Clock;
  readonly #promises = new Set<object>();
  readonly #onProbation = new Set<object>();
  #move: Move | null = null;
  #finished: Promise<void> | null = null;
  #resolve: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True once no promise may start. */
  get hasBegun(): boolean {
    return this.isOver || this.#finished !== null;
  }

  promiseStarted(run: object): void {
    this.#promises.add(run);
  }

  /** Its result is committed, or it was stopped. */
  promiseEnded(run: object): void {
    this.#promises.delete(run);
    if (this.#promises.size === 0) this.#resolve?.();
    this.#reviewMove();
  }

  probationStarted(run: object): void {
    this.#onProbation.add(run);
  }

  probationEnded(run: object): void {
    if (this.#onProbation.delete(run)) this.#reviewMove();
  }

  /** Calls `close` when the shard is quiet, or after a bounded wait. A second call does not restart the wait. */
  planMove(finishTimeoutMs: number, close: () => void): void {
    if (this.#move !== null || this.#finished !== null) return;
    if (finishTimeoutMs === 0 && this.#onProbation.size === 0) return close();
    const waitsFor: Move["waitsFor"] = new Set(["promises", "probation"]);
    const limit = (what: "promises" | "probation", limitMs: number): Timer =>
      this.#clock.setTimeout(() => {
        waitsFor.delete(what);
        this.#reviewMove();
      }, limitMs);
    const timers = [limit("promises", finishTimeoutMs), limit("probation", PROBATION_WAIT_MAX_MS)];
    this.#move = { finishTimeoutMs, close, earlier: [...this.#promises], timers, waitsFor };
    this.#reviewMove();
  }

  /** Has no effect once the wait for a quiet moment is over. */
  cancelMove(): void {
    for (const timer of this.#move?.timers ?? []) this.#clock.clearTimeout(timer);
    this.#move = null;
  }

  /** Resolves when no promise runs, or `timeoutMs` after the first call. */
  finish(timeoutMs: number): Promise<void> {
    this.cancelMove();
    return (this.#finished ??= new Promise((resolve) => {
      if (this.#promises.size === 0) return resolve();
      const timer = this.#clock.setTimeout(resolve, timeoutMs);
      this.#resolve = () => {
        this.#clock.clearTimeout(timer);
        resolve();
      };
    }));
  }

  #reviewMove(): void {
    const move = this.#move;
    if (move === null) return;
    if (move.waitsFor.has("promises") && this.#promises.size > 0) return; // AWD1
    if (move.waitsFor.has("probation") && this.#onProbation.size > 0) return; // AWD2
    for (const run of move.earlier) this.#promises.delete(run);
    void this.finish(move.finishTimeoutMs).then(move.close);
  }
}
