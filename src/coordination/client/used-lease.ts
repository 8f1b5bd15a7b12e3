/**
 * One lease of this process: renewed by itself while anything depends on it.
 *
 * UL1. Its signal aborts before anybody else can have what is held by it, and at once when the host says that it is gone.
 * UL2. Proposals are numbered, and repeated under the same number until they are answered. None outlives the lease,
 *      except those of `proposeLate`.
 */
import { HeldLease, type LeaseState } from "../../../machines/leases/held-lease.js";
import type { Seen, Told } from "../../../machines/leases/lease-tables.js";
import { whenAborted } from "../../base/async/abort.js";
import { LeaseLostError } from "../../base/errors.js";
import { guardedController } from "../../base/guarded-signal.js";
import { callListener, codeOf, surface } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { lastCallOf } from "../../tree/node/core/hooks.js";
import type { Endpoint } from "../../node-api/node.js";
import { onAbort } from "../../base/shared-listeners.js";
import { Alarm } from "../../base/time/alarm.js";
import type { Asked, Gone, Opened, Outcome, Outcomes, Proposal, Proposed, Renewed } from "../host/host-contract.js";
import type { FlowWindow } from "./flow-window.js";
import { type Answered, type HostCalls, TOO_LARGE } from "./host-calls.js";
import { Proposals, type ProposeOptions, type Sent } from "./proposals.js";
import { stopCauseOf } from "../../tree/node/core/stop-cause.js";

export interface UsedLeasePort {
  readonly node: Endpoint;
  readonly calls: HostCalls;
  readonly window: FlowWindow;
  /** Aborts when the node ends. */
  readonly signal: AbortSignal;
  /** Something that this process waits for has happened. */
  notified(notice: Told): void;
  /** Something depends on the lease, and nothing did before. */
  used(): void;
}

/** Short, so that a lease does not run out in a pause while the host could answer again. In milliseconds. */
const RENEWAL_PAUSE_MAX_MS = 100;

export class UsedLease {
  readonly name: string;
  readonly #attachingServices = new Set<string>();
  readonly #port: UsedLeasePort;
  readonly #held: HeldLease;
  /** What its users see. */
  readonly #abort = guardedController("a lease");
  /** Ends what is under way. */
  readonly #over = new AbortController();
  readonly #lastCall = new AbortController();
  readonly #alarm: Alarm;
  readonly #listeners = new Set<(state: LeaseState) => void>();
  readonly #proposals: Proposals;
  /** Sends the proposals of `proposeLate`; created when the first one comes. */
  #late: Proposals | null = null;
  #lateAnswered: Promise<unknown> = Promise.resolve();
  /** True once the host is known to have ended the lease, or it was given back. */
  #isEnded = false;
  /** The number of the latest notice. */
  #told = 0;
  #outcomes = 0;
  #notices = 0;
  #uses = 0;
  /** The uses that `keep` has not begun. */
  #holders = 0;
  /** Called when nothing depends on it any more. */
  #unused = (): void => {};
  #isRenewing = false;
  /** Lowered when an answer with attachments was too large for a hop. */
  #hopBytesMax = Infinity;
  /** The calls in flight whose answers may have attachments. */
  #attachingCalls = 0;
  #state: LeaseState = "held";

  constructor(port: UsedLeasePort, { lease, leaseMs }: Opened, sentMs: number) {
    this.name = lease;
    this.#port = port;
    this.#proposals = this.#newProposals(this.#over.signal, 0);
    this.#held = new HeldLease(leaseMs, sentMs);
    this.#alarm = new Alarm({ clock: port.node.clock, wake: (nowMs) => this.#wake(nowMs) });
    this.#alarm.coverUntil(this.#held.renewAtMs);
    // With one listener that stays, none is added to these signals and removed again for each request.
    for (const { signal } of [this.#abort, this.#over]) onAbort(signal, () => {});
  }

  /** Aborts when others may have what is held by it, or are to get it soon. */
  get signal(): AbortSignal {
    this.#look(this.#port.node.clock.now());
    return this.#abort.signal;
  }

  /** Aborts when the node's stop can wait no longer. Requests still work, so give back what can go on elsewhere. */
  get lastCall(): AbortSignal {
    return this.#lastCall.signal;
  }

  /** As it is at this moment, also before any timer could tell. */
  get state(): LeaseState {
    this.#look(this.#port.node.clock.now());
    return this.#state;
  }

  /** How long it is certain to last, in milliseconds. If that is 0, its signal has aborted. */
  get leftMs(): number {
    const nowMs = this.#port.node.clock.now();
    this.#look(nowMs);
    return this.#held.leftMs(nowMs);
  }

  /** How long its host keeps it without a word, milliseconds. */
  get leaseMs(): number {
    return this.#held.leaseMs;
  }

  /** The size at which a batch of requests should end: it suits the link's speed, and fits into a message. */
  get batchBytes(): number {
    const { node, window } = this.#port;
    return Math.min(window.sizeBytes, (coreOf(node)?.maxBodyBytes() ?? Infinity) / 2);
  }

  /** The number of the latest proposal of `propose`. */
  get latestProposal(): number {
    return this.#proposals.latest;
  }

  onState(listener: (state: LeaseState) => void): () => void {
    const call = (state: LeaseState): void => listener(state);
    this.#listeners.add(call);
    return () => this.#listeners.delete(call);
  }

  get isUsed(): boolean {
    return this.#uses > 0;
  }

  /** Whether it holds or awaits something that must be given back: a lock, a candidacy or a task's claim. */
  get hasHolders(): boolean {
    return this.#holders > 0;
  }

  /** Something depends on it until the returned function is called; at the node's end that is waited for. */
  use(): () => void {
    const unuse = this.#countUse();
    let isHolding = true;
    this.#holders++;
    return () => {
      if (isHolding) this.#holders--;
      isHolding = false;
      unuse();
    };
  }

  #countUse(): () => void {
    let isUsing = true;
    this.#uses++;
    if (this.#uses === 1) this.#port.used();
    return () => {
      if (isUsing && --this.#uses === 0) this.#unused();
      isUsing = false;
    };
  }

  /** As `use`, for what needs no work to be given back: it ends with the signal at the latest. */
  keep(): () => void {
    const unuse = this.#countUse();
    const forget = onAbort(this.signal, unuse);
    return () => {
      forget();
      unuse();
    };
  }

  /** @throws LeaseLostError; and what keeps the host from deciding it */
  propose(asked: Asked, options?: ProposeOptions): Promise<Outcome> {
    if (this.#late !== null) return Promise.reject(this.#over.signal.reason as Error);
    return this.#proposals.add(asked, options); // UL2
  }

  /**
   * Like `propose`, for a user's call on a handle that has its lease already, such as a lock. Other calls first await the
   * lease, which takes a microtask. This one waits as long, so that it does not overtake them.
   */
  proposeInOrder(asked: Asked, options?: ProposeOptions): Promise<Outcome> {
    return Promise.resolve().then(() => this.propose(asked, options));
  }

  /** Keeps later proposals back, in their order, until the returned function is called or the lease is lost. */
  holdProposals(): () => void {
    return this.#proposals.hold();
  }

  /**
   * Like `propose`, but also after the lease has expired by this process's clock, for example after a blocked event loop.
   * The host decides it unless the lease has ended in the log. Use it only for results that the machine fences by a token.
   * A proposal in flight when the lease expires is sent again under a new number, so it must be safe to repeat.
   *
   * @throws LeaseLostError if the host has ended the lease
   */
  proposeLate(asked: Asked): Promise<Outcome> {
    const outcome = this.state === "lost" ? this.#addLate(asked) : this.#proposeOrLate(asked);
    this.#lateAnswered = Promise.allSettled([this.#lateAnswered, outcome]).then(() => null);
    return outcome;
  }

  /** Resolves once the proposals of `proposeLate` are answered. Opening the next lease ends this one in the log. */
  lateAnswered(): Promise<unknown> {
    return this.#lateAnswered;
  }

  #proposeOrLate(asked: Asked): Promise<Outcome> {
    return this.propose(asked).catch((error: unknown) => {
      if (this.state !== "lost") throw error;
      return this.#addLate(asked);
    });
  }

  #addLate(asked: Asked): Promise<Outcome> {
    if (this.#isEnded) return Promise.reject(this.#over.signal.reason as Error);
    this.#late ??= this.#newProposals(this.#port.signal, this.#proposals.latest);
    return this.#late.add(asked);
  }

  #newProposals(signal: AbortSignal, latest: number): Proposals {
    const send = (proposals: readonly Proposal[], knownBelow: number) => this.#send(proposals, knownBelow, signal);
    return new Proposals({ clock: this.#port.node.clock, window: this.#port.window, signal, send }, latest);
  }

  /** The host tells something, maybe again. */
  tell(notices: readonly Told[]): void {
    for (const notice of notices) {
      if (notice.number <= this.#told || this.state === "lost") continue;
      this.#told = notice.number;
      this.#notices++;
      this.#port.notified(notice);
    }
  }

  /** Renews the lease now. The answer has the notices that the host cannot deliver to a node that takes no commands. */
  async fetchNotices(): Promise<void> {
    if (this.state !== "lost") await this.#renew();
  }

  /** Its users are to end what they do. Resolves when they have given all back, or the signal aborts. */
  async retire(reason: Error, signal: AbortSignal): Promise<void> {
    this.#abort.abort(reason);
    if (!this.isUsed || signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#unused = resolve;
      onAbort(signal, resolve);
      whenAborted(lastCallOf(signal), () => this.#lastCall.abort());
    });
  }

  /** It is not to be used any more. */
  end(why: string): void {
    this.#isEnded = true;
    this.#held.end();
    this.#look(this.#port.node.clock.now(), why);
  }

  /** Has the root attach to this service's answers the values that its log leaves out (AT1). */
  acceptAttachments(service: string): void {
    this.#attachingServices.add(service);
  }

  async #send(proposals: readonly Proposal[], knownBelow: number, signal: AbortSignal): Promise<Sent> {
    const { answer, sentMs, isRepeated } = await this.#call(proposals, knownBelow, signal);
    this.#answered(answer, sentMs);
    if (answer.status === "gone") throw this.#over.signal.reason;
    signal.throwIfAborted();
    const { outcomes } = answer;
    for (const outcome of outcomes) if ("isKept" in outcome) this.#outcomes++;
    return { outcomes, isRepeated };
  }

  /** Only the first attempt asks for attachments (AT2). An answer that they make too large has still been decided. */
  async #call(
    proposals: readonly Proposal[],
    knownBelow: number,
    signal: AbortSignal,
  ): Promise<Answered<Outcomes | Gone>> {
    const { calls } = this.#port;
    const attachedBytesMax = this.#attachedBytesMax;
    const mayAttach = proposals.some(([, service]) => this.#attachingServices.has(service));
    if (mayAttach) this.#attachingCalls += 1;
    let attempts = 0;
    const proposed = (): Proposed => {
      const plain = { lease: this.name, proposals, knownBelow, told: this.#told, seen: this.#seen };
      attempts += 1;
      return mayAttach && attempts === 1 ? { ...plain, attachedBytesMax, sharedBy: this.#attachingCalls } : plain;
    };
    try {
      return await calls.untilAnswered(calls.contract.propose, proposed, { signal });
    } catch (error) {
      if (!mayAttach || !TOO_LARGE.has(codeOf(error))) throw error;
    } finally {
      if (mayAttach) this.#attachingCalls -= 1;
    }
    const answered = await calls.untilAnswered(calls.contract.propose, proposed, { signal });
    this.#hopBytesMax = attachedBytesMax / 2;
    return { ...answered, isRepeated: true };
  }

  get #attachedBytesMax(): number {
    return Math.floor(Math.min(this.batchBytes, this.#hopBytesMax)); // AT1
  }

  get #seen(): Seen {
    return [this.#outcomes, this.#notices];
  }

  #answered(answer: Gone | { readonly status: "decided" | "renewed" }, sentMs: number): void {
    const nowMs = this.#port.node.clock.now();
    if (answer.status === "gone") return this.end(answer.why ?? "its host has ended its lease");
    this.#held.answered(sentMs, nowMs);
    this.#look(nowMs);
  }

  /** Returns when to look again. */
  #wake(nowMs: number): number {
    this.#look(nowMs);
    if (this.#state === "lost") return Infinity;
    if (nowMs >= this.#held.renewAtMs && !this.#isRenewing) {
      // Nobody needs it: the next one who does gets another.
      if (!this.isUsed && this.#proposals.isEmpty) {
        this.end("nothing was held by it");
        return Infinity;
      }
      void this.#renew();
    }
    return this.#isRenewing ? this.#held.changesAtMs(nowMs) : this.#held.renewAtMs;
  }

  async #renew(): Promise<void> {
    this.#isRenewing = true;
    const attempts = new AbortController();
    const forgetLease = onAbort(this.#over.signal, () => attempts.abort(this.#over.signal.reason));
    try {
      const { calls } = this.#port;
      const renewal = () => ({
        lease: this.name,
        told: this.#told,
        seen: this.#seen,
        wantedMs: calls.leaseMs,
        ...(this.leaseMs < (calls.sparing.sparingMs ?? 0) && calls.sparing),
        attachedBytesMax: this.#attachedBytesMax,
      });
      const onLateRenewal = this.#renewed.bind(this);
      const options = { signal: attempts.signal, urgent: true, pauseMaxMs: RENEWAL_PAUSE_MAX_MS, onLateRenewal };
      const { answer, sentMs } = await calls.untilAnswered(calls.contract.renew, renewal, options);
      this.#renewed(answer, sentMs);
    } catch (error) {
      if (!this.#over.signal.aborted) this.end(`it could not be renewed: ${String(error)}`);
    }
    forgetLease();
    attempts.abort();
    this.#isRenewing = false;
    if (this.#state !== "lost") this.#alarm.coverUntil(this.#held.renewAtMs);
  }

  #renewed(answer: Renewed | Gone, sentMs: number): void {
    this.#answered(answer, sentMs);
    if (answer.status !== "renewed") return;
    this.#held.lengthened(answer.leaseMs);
    this.tell(answer.notices);
  }

  #look(nowMs: number, why = "its host has not answered for a whole lease"): void {
    const state = this.#held.stateAt(nowMs);
    if (state === this.#state) return;
    this.#state = state;
    if (state === "lost") {
      this.#alarm.stop();
      const error = new LeaseLostError(this.#port.node.path, stopCauseOf(coreOf(this.#port.node)) ?? why);
      this.#abort.abort(error); // UL1
      this.#over.abort(error);
    }
    for (const listener of this.#listeners) {
      callListener(listener, state, (thrown) => surface(thrown, "a listener of a lease failed"));
    }
  }
}
