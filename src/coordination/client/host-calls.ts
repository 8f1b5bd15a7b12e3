/**
 * Questions of a process to its host: repeated until the host answers, whatever becomes of it meanwhile.
 *
 * They go up as requests, which a root that ends answers to the last: whoever ends below it gives back what he holds.
 * Any other host is called by its path.
 */
import { renewalTimeoutMs } from "../../../machines/leases/held-lease.js";
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { sleep } from "../../base/async/sleep.js";
import { NotHostedError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { onAbort } from "../../base/shared-listeners.js";
import { addService } from "../../tree/node/core/services.js";
import type { Endpoint } from "../../node-api/node.js";
import type { RequestOptions } from "../../tree/node/options/calls.js";
import type { Callable, Given } from "../../tree/node/options/operation.js";
import { askOwnHost } from "../host/own-host.js";
import { hostContractAt, type Renewal, type Unsure } from "../host/host-contract.js";

export interface Answered<Answer> {
  readonly answer: Answer;
  /** When the request was sent that was answered, milliseconds. */
  readonly sentMs: number;
  /** True if an earlier attempt went unanswered. */
  readonly isRepeated: boolean;
}

export interface HostCallOptions<Answer> {
  /** Ends the attempts; the call then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  readonly urgent?: boolean;
  /** Whether to give up when the host ends: another one may come. @default false */
  readonly isLast?: boolean;
  /** The longest pause between two attempts, in milliseconds. @default 1_000 */
  readonly pauseMaxMs?: number;
  /** Marks a renewal of the lease. It receives the answers to overdue attempts, until the signal aborts. */
  readonly onLateRenewal?: (answer: Answer, sentMs: number) => void;
}

/** How long one attempt may take, milliseconds. */
const ATTEMPT_MIN_MS = 2_000;
const ATTEMPT_MAX_MS = 16_000;

/** A lease is to outlast so many attempts as slow as the slowest lately: one that was late and one that was lost do not end it. */
const ATTEMPTS_IN_LEASE = 4;
/** What is left of the slowest attempt after each further one. */
const SLOWEST_DECAY = 0.9;

/** Codes of calls that would fail again: something is wrong with the call, or with the tree. */
const HOPELESS: ReadonlySet<string> = new Set([
  "HANDLER_FAILED",
  "OUTSIDE_TREE",
  "FORBIDDEN",
  "LOOP",
  "INVALID_INPUT",
  "INVALID_RESULT",
  "CONTRACT_MISMATCH",
  "RESULT_NOT_SENDABLE",
  "TOO_LARGE_FOR_HOP",
]);

/** Codes of calls that may pass with a smaller answer. */
export const TOO_LARGE: ReadonlySet<string> = new Set(["RESULT_NOT_SENDABLE", "TOO_LARGE_FOR_HOP"]);

export class HostCalls {
  readonly contract: ReturnType<typeof hostContractAt>;
  /** The length of the latest lease that the host has opened, in milliseconds. A long one allows long attempts. */
  grantedLeaseMs = 0;
  /** Added to each opening, and to the renewals of a shorter lease. */
  sparing: Pick<Renewal, "sparingMs"> = {};
  readonly #node: Endpoint;
  readonly #host: string;
  /** How long the slowest attempt took lately, answered or not, milliseconds. */
  #slowestMs = 0;

  constructor(node: Endpoint, host: string) {
    this.contract = hostContractAt(host);
    this.#node = node;
    this.#host = host;
  }

  /** How long a lease has to be by what was observed, milliseconds. */
  get leaseMs(): number {
    return ATTEMPTS_IN_LEASE * this.#slowestMs;
  }

  /** @throws NotHostedError, the signal's reason, CommandError for what no repetition mends */
  async untilAnswered<Input, Output>(
    operation: Callable<Input, Output>,
    input: () => Given<Input>,
    {
      signal,
      urgent = false,
      isLast = false,
      pauseMaxMs = 1_000,
      onLateRenewal,
    }: HostCallOptions<Exclude<Output, Unsure>>,
  ): Promise<Answered<Exclude<Output, Unsure>>> {
    let pauses = 0;
    for (let failures = 0; ; failures++) {
      signal.throwIfAborted();
      const sentMs = this.#node.clock.now();
      const timeoutMs = onLateRenewal ? Math.max(this.grantedLeaseMs, this.#attemptMs) : this.#attemptMs;
      const options = { idempotent: true, onOverload: "wait", signal, urgent, timeoutMs } as const;
      const asking = this.#ask(operation, input(), options);
      const attempt = onLateRenewal ? this.#untilOverdue(asking, (late) => onLateRenewal(late, sentMs)) : asking;
      const answer = await attempt.catch((error: unknown) => {
        signal.throwIfAborted();
        if (isLast && (codeOf(error) === "DRAINING" || this.#node.path === this.#host)) throw error;
        return this.#unlessHopeless(error);
      });
      this.#took(this.#node.clock.now() - sentMs);
      if (!isUnsure(answer)) return { answer: answer as Exclude<Output, Unsure>, sentMs, isRepeated: failures > 0 };
      if (isLast && this.#node.path === this.#host) throw new NotHostedError(this.#host);
      const hasNewSession = await this.#pause(exponentialDelayMs(20, pauseMaxMs, pauses), signal);
      pauses = hasNewSession ? 0 : pauses + 1;
    }
  }

  /** An overdue renewal may be lost, so it is repeated. But a lagging root answers it before the repetition. */
  #untilOverdue<Output>(
    renewal: Promise<Output>,
    onLate: (answer: Exclude<Output, Unsure>) => void,
  ): Promise<Output | Unsure> {
    const { clock } = this.#node;
    const passOn = (answer: Output): void => {
      if (!isUnsure(answer)) onLate(answer as Exclude<Output, Unsure>);
    };
    return new Promise((resolve, reject) => {
      const repeat = (): void => {
        resolve({ status: "unsure" });
        void renewal.then(passOn, () => {});
      };
      const timer = clock.setTimeout(repeat, renewalTimeoutMs(this.grantedLeaseMs, this.#attemptMs));
      void renewal.then(resolve, reject).finally(() => clock.clearTimeout(timer));
    });
  }

  /**
   * Waits before the next attempt, and returns true as soon as the node has a new session. That may be with a new root,
   * and after an election a lease can have less time left than the pause takes.
   */
  async #pause(delayMs: number, signal: AbortSignal): Promise<boolean> {
    signal.throwIfAborted();
    const interrupted = new AbortController();
    const forgetSession = addService(this.#node, { parentSession: () => interrupted.abort() });
    const forgetSignal = onAbort(signal, () => interrupted.abort());
    await sleep(this.#node.clock, delayMs, interrupted.signal);
    forgetSession();
    forgetSignal();
    return interrupted.signal.aborted;
  }

  get #attemptMs(): number {
    return Math.min(Math.max(ATTEMPT_MIN_MS, 2 * this.#slowestMs), Math.max(ATTEMPT_MAX_MS, this.grantedLeaseMs / 2));
  }

  #took(ms: number): void {
    this.#slowestMs = Math.max(ms, this.#slowestMs * SLOWEST_DECAY);
  }

  #ask<Input, Output>(
    operation: Callable<Input, Output>,
    input: Given<Input>,
    options: RequestOptions,
  ): Promise<Output> {
    if (this.#node.path === this.#host) return this.#askItself(operation, input, options);
    const isByPath = this.#host.includes(".") || !this.#node.path.startsWith(`${this.#host}.`);
    if (isByPath) return this.#node.call(this.#host, operation, input, options);
    return this.#node.request(operation, input, options);
  }

  /** Not as an idempotent call, which would wait for a successor when the node stops: `untilAnswered` repeats it. */
  #askItself<Input, Output>(
    operation: Callable<Input, Output>,
    input: Given<Input>,
    options: RequestOptions,
  ): Promise<Output> {
    return this.#node.call(this.#host, operation, input, { ...options, idempotent: false }).catch((error: unknown) => {
      const isRefused = codeOf(error) === "DRAINING" || codeOf(error) === "UNAVAILABLE";
      const answer = isRefused ? askOwnHost(this.#node, operation.command, input) : null;
      if (answer === null) throw error;
      return answer as Promise<Output>;
    });
  }

  #unlessHopeless(error: unknown): Unsure {
    const code = codeOf(error);
    if (code === "UNKNOWN_COMMAND") throw new NotHostedError(this.#host, error);
    const isOfCall = (error as { readonly name?: unknown }).name === "CommandError";
    if (!isOfCall || HOPELESS.has(code)) throw error;
    return { status: "unsure" };
  }
}

function isUnsure(answer: unknown): answer is Unsure {
  return (answer as Partial<Unsure> | null)?.status === "unsure";
}
