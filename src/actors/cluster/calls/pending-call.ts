/** One call to an actor, from when it is made until it is answered or given up. It is on the path of every event, so it is lean. */
import { whenAborted } from "../../../base/async/abort.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { OwnCalls } from "../../../tree/node/core/own-calls.js";
import { abortSignal, delay } from "../../../base/option-checks.js";
import type { Payload } from "../../../tree/protocol/payloads/payload.js";
import type { Timer } from "../../../base/time/clock.js";
import type { ActorOperation, RequestItem } from "../messages.js";

export interface ActorCall extends Omit<RequestItem, "data"> {
  /** A small event of a caller that hosts the kind is a copy, which is encoded only if it has to travel. */
  readonly data: Payload;
  readonly operation: ActorOperation;
  readonly id: string;
}

export interface PendingCallPort {
  readonly core: NodeCore;
  /** The error for a call whose time is over. */
  timedOut(pending: PendingCall, timeoutMs: number): Error;
  /** The call is about to be settled. */
  ended(pending: PendingCall): void;
}

export class PendingCall implements ActorCall {
  readonly operation: ActorOperation;
  readonly id: string;
  readonly key: string | null;
  readonly data: Payload;
  readonly meta: ActorCall["meta"];
  readonly sender: string | undefined;
  readonly answer: Promise<unknown>;
  readonly startedAtMs: number;
  readonly timeoutMs: number;
  /** Whether the caller gave a `timeoutMs`. */
  readonly hasTimeout: boolean;
  isInFlight = false;
  /** Whether an attempt that has ended may have been committed, or may be yet. */
  mayHaveBegun = false;
  /** Its neighbours in its `CallQueue`. */
  previous: PendingCall | null = null;
  next: PendingCall | null = null;
  readonly #port: PendingCallPort;
  /** A node that stops waits for these. */
  readonly #ownCalls: OwnCalls;
  readonly #timer: Timer;
  readonly #forgetSignal: (() => void) | undefined;
  #resolve: ((value: unknown) => void) | null = null;
  #reject: ((error: unknown) => void) | null = null;

  /** @throws InvalidOptionError, the signal's reason */
  constructor(port: PendingCallPort, call: ActorCall, { timeoutMs, signal }: WaitOptions) {
    const { core } = port;
    const limitMs = timeoutMs === undefined ? core.options.commandTimeoutMs : delay("timeoutMs", timeoutMs);
    if (signal !== undefined) abortSignal("signal", signal).throwIfAborted();
    this.operation = call.operation;
    this.id = call.id;
    this.key = call.key;
    this.data = call.data;
    this.meta = call.meta;
    this.sender = call.sender;
    this.answer = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.startedAtMs = core.now();
    this.timeoutMs = limitMs;
    this.hasTimeout = timeoutMs !== undefined;
    this.#port = port;
    this.#ownCalls = core.ownCalls;
    this.#ownCalls.underWay++;
    this.#timer = core.options.clock.setTimeout(() => this.reject(port.timedOut(this, limitMs)), limitMs);
    this.#forgetSignal = signal && whenAborted(signal, () => this.reject(signal.reason));
  }

  get name(): string {
    return this.operation;
  }

  get deadlineAtMs(): number {
    return this.startedAtMs + this.timeoutMs;
  }

  /** Notes the end of an attempt. A read changes nothing, whatever became of it. */
  landed(mayHaveBegun: boolean): void {
    this.isInFlight = false;
    this.mayHaveBegun ||= mayHaveBegun && this.key !== null;
  }

  resolve(value: unknown): void {
    this.#end(this.#resolve, value);
  }

  reject(error: unknown): void {
    this.#end(this.#reject, error);
  }

  /** `settle` is null if the call has ended before. */
  #end(settle: ((outcome: unknown) => void) | null, outcome: unknown): void {
    if (settle === null) return;
    this.#resolve = this.#reject = null;
    this.#port.core.options.clock.clearTimeout(this.#timer);
    this.#forgetSignal?.();
    this.#ownCalls.underWay--;
    this.#port.ended(this);
    settle(outcome);
  }
}
