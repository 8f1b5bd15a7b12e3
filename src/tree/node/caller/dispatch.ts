/**
 * Calls from the user's side: one command with its retries, deadline and cancellation, as a promise or an outcome.
 */
import { nextBackoffMs } from "../../../../machines/supervision/backoff.js";
import { CANCELLED, CANCELLED_UNSENT, type OutgoingCall } from "../../calls/call-entry.js";
import { hopsOf } from "../../calls/call-chains.js";
import { type CallSink, type Outcome, refused, uncompleted, withoutCertainty } from "../../calls/call.js";
import { crashesIn } from "../../calls/crashes.js";
import { Deadline } from "../../../base/async/deadline.js";
import { CommandError, type CommandErrorCode } from "../../../base/errors.js";
import { callListener } from "../../../base/mishaps.js";
import { decodePayload } from "../../protocol/payloads/payload.js";
import { onAbort } from "../../../base/shared-listeners.js";
import { tellCallFailure } from "../core/services.js";
import type { NodeCore } from "../core/core.js";
import type { OwnCalls } from "../core/own-calls.js";
import type { Measured } from "../options/instruments.js";
import { beginCall, endCall, withHeaders } from "./measured-calls.js";
import { isLoop, type PreparedCall, type Uncompleted } from "./prepared-call.js";
import type { Destination, Way } from "../routing/way.js";
import type { Retries } from "./retries.js";
import type { Waiting } from "./retry-line.js";
import { noteOverload } from "../core/overload.js";
import { isLibraryCall } from "../../protocol/direct.js";
import type { MemberLoss, RoutableCall, Sharer, Shortcuts } from "./shortcuts.js";
import { KEY_HEADER } from "./call-key.js";

export interface DispatchPort {
  readonly core: NodeCore;
  readonly retries: Retries;
  readonly shortcuts: Shortcuts | null;
  shortcutOffered(path: string, call: RoutableCall, answer: Outcome): void;
}

/** Gets what a dispatched call came to: one of the two, once. */
export interface DispatchTaker {
  completed(value: unknown, dispatch: Dispatch): void;
  uncompleted(status: Uncompleted, error: CommandError, dispatch: Dispatch): void;
  /** Gets the answer that has crossed the call's cancellation, if it still arrives. */
  answeredLate?(outcome: Outcome): void;
}

/** What cancels a call: the signal of its user, or the deadline of a wait that the call is part of. */
export type Cancellation = AbortSignal | Deadline;

/** Answers after which the same command may be sent again. */
const RETRYABLE: ReadonlySet<CommandErrorCode | ""> = new Set<CommandErrorCode>([
  "OVERLOADED",
  "DRAINING",
  "UNAVAILABLE",
  "NOT_READY",
  "EXECUTOR_LOST",
]);

const BEHIND_OTHERS = refused("UNAVAILABLE", "earlier calls wait to be sent again");

function looping(hopsMax: number): Outcome {
  const why =
    "calls have led to this one, each made by the handler of the one before: if this is not a loop, raise hopsMax";
  return refused("LOOP", `${hopsMax} ${why}`);
}

function crashing(crashes: number, { message }: Outcome): Outcome {
  const why = `${crashes} targets crashed while they had this call, so it is not sent again (retry.maxAttempts allows more)`;
  return uncompleted("unknown", "EXECUTOR_LOST", `${why}: ${message}`);
}

/** One prepared call to one target, until its taker gets the outcome: exactly once, possibly before `start` returns. */
export class Dispatch implements RoutableCall, CallSink, Waiting {
  readonly content: PreparedCall;
  readonly #taker: DispatchTaker;
  readonly id: string;
  /** The target, as `Destination` has it. */
  readonly path: string;
  readonly #way: Way;
  readonly #isElsewhere: boolean;
  readonly #port: DispatchPort;
  /** Among which it counts. */
  readonly #ownCalls: OwnCalls;
  readonly #measured: Measured | undefined;
  #isDone = false;
  /** Times that it was sent. */
  attempts = 0;
  /** An earlier attempt was lost after it may have begun. */
  #mayHaveBegun = false;
  /** Targets that have crashed with it in hand. */
  #crashes = 0;
  /** The last of those on a direct route. */
  #loss: MemberLoss | null = null;
  #isStarted = false;
  #countsAsWithoutSignal = false;
  /** It was sent and not answered. */
  #isUnderWay = false;
  /** Why it waits to be sent again; null while it does not. */
  refusal: Outcome | null = null;
  #forgetSignal: (() => void) | null = null;
  /** Path below the link that it was handed to. */
  target = "";
  heir: OutgoingCall | null | undefined = undefined;
  #delayMs = 0;
  route: RoutableCall["route"] = null;
  directCall: RoutableCall["directCall"] = null;
  #mayGoDirect = false;
  sharer: Sharer | null = null;

  constructor(port: DispatchPort, content: PreparedCall, to: Destination, id: string, taker: DispatchTaker) {
    this.id = id;
    this.path = to.target;
    this.#way = to.way;
    this.#isElsewhere = to.isElsewhere;
    this.#port = port;
    if (port.core.options.telemetry !== null && content.isMeasured !== true)
      this.#measured = beginCall(port.core, "call", content, this.path === "" ? "" : this.#address);
    this.content = withHeaders(port.core, content, this.path, this.#measured);
    this.#taker = taker;
    this.#ownCalls = port.core.ownCalls;
    this.#ownCalls.underWay++;
  }

  get sink(): CallSink {
    return this;
  }

  /** Where it waits to be sent again. One that needs a document may be refused for that alone: it holds up only its like. */
  get #line(): string {
    // A line upward begins with a dot, as no child's does: it goes on when the parent is there.
    const line = this.#isElsewhere && this.path !== "" ? `.${this.path}` : this.path;
    return this.content.minSyncVersion === 0 ? line : `${line}.`;
  }

  /** Since it was made, milliseconds. */
  get durationMs(): number {
    return this.#port.core.now() - this.content.startedAtMs;
  }

  /** Aborting the signal settles it as cancelled at once. */
  start(signal?: Cancellation): void {
    if (this.#isDone) return;
    if (signal instanceof Deadline ? signal.isOver : signal?.aborted === true) return this.abort();
    const { core } = this.#port;
    if (isLoop(core, this.content)) return this.#finish(looping(core.options.hopsMax));
    if (signal !== undefined) this.#listen(signal);
    this.#countsAsWithoutSignal = signal === undefined && !isLibraryCall(this.content.name);
    if (this.#countsAsWithoutSignal) this.#ownCalls.withoutSignal++;
    const { idempotent, waitsForRoom } = this.content;
    if ((idempotent || waitsForRoom) && this.#port.retries.has(this.#line)) this.#queueUp();
    else this.#submit();
  }

  /** As `start`, for a single call to a path, which takes a direct route if there is one. */
  startRoutable(signal?: Cancellation): void {
    this.#mayGoDirect = true;
    this.start(signal);
  }

  /** As `startRoutable`, for a call in the name of a descendant. */
  startShared(sharer: Sharer, signal?: AbortSignal): void {
    this.sharer = sharer;
    this.startRoutable(signal);
  }

  /** As `start`, when the caller itself hands the call to its link. */
  startHandedOver(): void {
    this.#way.reserve?.(this, this.path);
    this.#isStarted = true;
  }

  /** The caller has gone; the executor is told, but not waited for. */
  abort(): void {
    if (this.#isDone) return;
    this.#finish(this.#isUnderWay || this.#mayHaveBegun ? CANCELLED : CANCELLED_UNSENT);
    if (this.directCall !== null) this.directCall.cancel();
    else if (this.#isStarted) this.#way.cancel(this.id, this.path, this);
  }

  sent(): void {
    this.attempts++;
    this.#isUnderWay = true;
  }

  progress(value: Uint8Array): void {
    const { onProgress } = this.content;
    if (this.#isDone || onProgress === null) return;
    let progress: unknown;
    try {
      progress = decodePayload(value, "progress");
    } catch {
      return this.#port.core.drop(this.path, "garbled progress");
    }
    callListener(onProgress, progress, (thrown) =>
      this.#port.core.complain(`onProgress of ${this.content.name}`, thrown),
    );
  }

  settle(outcome: Outcome): void {
    if (this.#isDone) return this.#taker.answeredLate?.(outcome);
    this.#isUnderWay = false;
    if (outcome.direct === true && this.#mayGoDirect) this.#port.shortcutOffered(this.#address, this, outcome);
    if (outcome.status === "unknown") this.#mayHaveBegun = true;
    this.#discountReturned();
    this.#crashes += crashesIn(outcome);
    if (this.#crashes >= this.content.crashesMax) this.#finish(crashing(this.#crashes, outcome));
    else if (this.#isToWait(outcome)) this.#waitForRoom(outcome);
    else if (this.#mayRetry(outcome)) this.#retryLater(outcome);
    else this.#finish(this.#mayHaveBegun ? withoutCertainty(outcome) : outcome);
  }

  lostWith(loss: MemberLoss): void {
    this.#discountReturned();
    this.#loss = loss;
  }

  /** A member that has returned was only cut off. */
  #discountReturned(): void {
    if (this.#loss?.hasReturned !== true) return;
    this.#crashes--;
    this.#loss = null;
  }

  #listen(signal: Cancellation): void {
    const abort = (): void => this.abort();
    this.#forgetSignal = signal instanceof Deadline ? signal.onEnd(abort) : onAbort(signal, abort);
  }

  #submit(): void {
    this.#isStarted = true;
    const isTaken = this.#mayGoDirect && this.#port.shortcuts?.submit(this, this.#address) === true;
    if (!isTaken) this.#way.submit(this, this.path);
  }

  /** Where the target is, from the root. */
  get #address(): string {
    if (this.path === "") return this.#port.core.path;
    return this.#isElsewhere ? this.path : `${this.#port.core.path}.${this.path}`;
  }

  #isToWait({ status, code }: Outcome): boolean {
    const { core } = this.#port;
    return this.content.waitsForRoom && status === "notStarted" && code === "OVERLOADED" && !core.isOver;
  }

  /** The pause does not grow: room comes bit by bit. */
  #waitForRoom(refusal: Outcome): void {
    this.#delayMs = 0;
    this.#retryLater(refusal);
  }

  #mayRetry({ status, code }: Outcome): boolean {
    const { idempotent, retry } = this.content;
    const { core } = this.#port;
    if (!idempotent || (status !== "notStarted" && status !== "unknown") || core.isOver) return false;
    if (core.isLeaving && code === "UNAVAILABLE") return false;
    // It found no room in our own queue: what came later would overtake it.
    if (code === "OVERLOADED" && this.attempts === 0) return false;
    // One that joined and left is unknown until it joins again.
    const isRetryable = RETRYABLE.has(code) || (code === "UNKNOWN_CHILD" && this.attempts > 0);
    if (!isRetryable || this.attempts >= retry.attemptsMax) return false;
    return this.#port.retries.hasRoom(this.#line);
  }

  #retryLater(refusal: Outcome): void {
    const { core, retries } = this.#port;
    this.#delayMs = nextBackoffMs(this.content.retry, this.#delayMs, core.options.random());
    this.refusal = refusal;
    retries.wait(this.#line, this, this.#delayMs);
  }

  /** Others wait for the same target to take them: it waits behind them. */
  #queueUp(): void {
    this.#way.reserve?.(this, this.path);
    if (this.content.waitsForRoom || this.#port.retries.hasRoom(this.#line)) this.#retryLater(BEHIND_OTHERS);
    else this.#finish(refused("OVERLOADED", "too many calls wait to be sent again"));
  }

  get deadlineAtMs(): number {
    return this.content.deadlineAtMs;
  }

  get lacksRoom(): boolean {
    return this.refusal !== null && this.#isToWait(this.refusal);
  }

  /** The room for a nested call depends on its chain. */
  get kind(): string {
    const { name, urgent, idempotent, origin } = this.content;
    const chain = hopsOf(this) === 0 ? "" : `${hopsOf(this)} ${origin?.correlationId}`;
    return `${name} ${urgent} ${idempotent} ${this.#hasPoolKey} ${this.#mayGoDirect} ${this.sharer !== null} ${chain}`;
  }

  /** A key leads to its own member, a nested call has its own credit, and a known id needs no room. */
  get needsOwnAnswer(): boolean {
    const { waitsForRoom, key } = this.content;
    return !waitsForRoom || this.#hasPoolKey || hopsOf(this) > 0 || key !== null;
  }

  get #hasPoolKey(): boolean {
    return this.content.meta?.[KEY_HEADER] !== undefined;
  }

  /** Has waited for long enough. */
  goOn(): void {
    // What came of another call of the line may have made its caller give up.
    if (this.#isDone) return;
    const { core } = this.#port;
    const refusal = this.refusal ?? BEHIND_OTHERS;
    this.refusal = null;
    // The rejection was counted when it came.
    if (core.isOver) return this.#finish(this.#mayHaveBegun ? withoutCertainty(refusal) : refusal);
    if (core.now() < this.deadlineAtMs) return this.#submit();
    this.settle(refused("DEADLINE_EXCEEDED", `the deadline passed; before that: ${refusal.message}`));
  }

  #finish(outcome: Outcome): void {
    this.#isDone = true;
    this.#ownCalls.underWay--;
    if (this.#countsAsWithoutSignal) this.#ownCalls.withoutSignal--;
    if (this.refusal !== null) this.#port.retries.forget(this.#line, this);
    this.#forgetSignal?.();
    if (outcome.status === "completed") this.#complete(outcome);
    else this.#fail(outcome, outcome.status);
  }

  #complete(outcome: Outcome): void {
    let value: unknown;
    try {
      value = decodePayload(outcome.output, "result");
    } catch {
      return this.#fail(uncompleted("failed", "RESULT_NOT_SENDABLE", "garbled result"), "failed");
    }
    if (this.#measured !== undefined) endCall(this.#measured, outcome, this.route);
    this.#taker.completed(value, this);
  }

  #fail(outcome: Outcome, status: Uncompleted): void {
    if (this.#measured !== undefined) endCall(this.#measured, outcome, this.route);
    if (status !== "failed" && status !== "cancelled") tellCallFailure(this.#port.core, outcome.code);
    if (outcome.code === "OVERLOADED") this.#noteOverload();
    this.#taker.uncompleted(status, this.#toError(outcome, status), this);
  }

  /** The target never sees a call that found a link's queue full, so its caller reports it. */
  #noteOverload(): void {
    const { core } = this.#port;
    const { name } = this.content;
    if (isLibraryCall(name)) return;
    const target = this.#isElsewhere && this.path === "" ? `an ancestor of ${core.path}` : this.#address;
    noteOverload(core, { target, name, remedy: 'add capacity there, call less often, or pass onOverload: "wait"' });
  }

  #toError({ code, message, handlerCode, retryable, details }: Outcome, status: Uncompleted): CommandError {
    const { startedAtMs, deadlineAtMs } = this.content;
    const timeoutMs = Math.round(deadlineAtMs - startedAtMs);
    return new CommandError({
      status,
      code: code === "" ? "HANDLER_FAILED" : code,
      message: code === "DEADLINE_EXCEEDED" ? `no result within ${timeoutMs} ms: ${message}` : message,
      path: this.#address,
      name: this.content.name,
      commandId: this.content.key ?? this.id,
      handlerCode: code === "EXECUTOR_LOST" ? "" : handlerCode,
      retryable,
      // The id of a missing child is for routing; `details` is what a handler tells.
      details: code === "UNKNOWN_CHILD" ? undefined : this.#decodeDetails(details),
    });
  }

  /** The error counts, whatever came with it. */
  #decodeDetails(details: Uint8Array): unknown {
    try {
      return decodePayload(details, "details");
    } catch {
      return this.#port.core.drop(this.path, "garbled details");
    }
  }
}
