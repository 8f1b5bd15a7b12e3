/**
 * Numbers the proposals of one lease, batches them into calls, and sends the calls as the flow window allows.
 *
 * PO1. A proposal that its caller gave up never takes effect after a later one. If it is still queued, it is dropped. If
 *      it was sent, later proposals wait until the host has answered it and every proposal before it.
 * PO2. The same barrier follows a repeated proposal that changed nothing. The host keeps no outcome for it, so only
 *      `knownBelow` stops a delayed copy from being decided again.
 * PO3. A _hold_ keeps all later proposals in the queue, in their order. Only those with `passesHolds` are sent meanwhile.
 */
import { LinkedSet } from "../../base/linked-map.js";
import type { Settlers } from "../../base/async/settlers.js";
import type { Clock } from "../../base/time/clock.js";
import { Registry } from "../../tree/calls/registry.js";
import { whenAborted } from "../../base/async/abort.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import type { Asked, Outcome, Proposal } from "../host/host-contract.js";
import type { FlowWindow, Permit } from "./flow-window.js";
import { OUTCOMES_PER_TURN, OutcomePacer } from "./outcome-pacer.js";

export interface Sent {
  readonly outcomes: readonly Outcome[];
  /** True if the call was sent more than once. */
  readonly isRepeated: boolean;
}

export interface ProposalsPort {
  readonly clock: Clock;
  readonly window: FlowWindow;
  /** Rejects everything that is queued. */
  readonly signal: AbortSignal;
  /** Has the host decide the proposals. The client knows the outcomes of all below `knownBelow`. */
  send(proposals: readonly Proposal[], knownBelow: number): Promise<Sent>;
}

export interface ProposeOptions {
  /** Aborts when the caller gives up. Releases and cancels pass none, so they are resent until they are answered. */
  readonly until?: AbortSignal | undefined;
  /** Sends it even if the caller gives up while it is queued. It still precedes later proposals. @default false */
  readonly isCommitted?: boolean;
  /** Capacity to reserve for a large answer. @default 0 */
  readonly answerBytes?: number;
  /** Set it if a hold may be waiting for the answer (PO3). @default false */
  readonly passesHolds?: boolean;
}

interface Pending extends Settlers<Outcome> {
  readonly proposal: Proposal;
  /** Its share of the flow window. */
  readonly bytes: number;
  /** It is sent only after all proposals up to this number are answered. */
  readonly barrier: number;
  unsubscribe?: () => void;
}

/** Limits of one call. With several calls in flight, client, host and log work at the same time. */
const PROPOSALS_MAX = 64;
const PROPOSED_BYTES_MAX = 32_768;
/** Calls are smaller than `PROPOSALS_MAX` while that leaves fewer than this many in flight. */
const CALLS_IN_FLIGHT = 4;

/** Covers a proposal's envelope and an ordinary answer. */
const OVERHEAD_BYTES = 64;

export class Proposals {
  readonly #port: ProposalsPort;
  /** Numbers of the unanswered proposals, ascending. */
  readonly #unanswered = new LinkedSet<number>();
  readonly #queue = new Registry<Pending, number>();
  /** Each has the number of the last proposal before it, ascending. */
  readonly #holds = new LinkedSet<{ readonly after: number }>();
  /** The unanswered proposals with `passesHolds`. */
  readonly #passing = new Set<Pending>();
  readonly #pacer: OutcomePacer;
  #latest: number;
  /** The `barrier` of proposals that are added from now on. */
  #barrier = 0;
  /** True while a flush is scheduled or waits for the window. */
  #isFlushing = false;

  /** Numbering continues after `latest`. */
  constructor(port: ProposalsPort, latest = 0) {
    this.#port = port;
    this.#pacer = new OutcomePacer(port.clock);
    this.#latest = latest;
  }

  get isEmpty(): boolean {
    return this.#unanswered.size === 0;
  }

  get latest(): number {
    return this.#latest;
  }

  /** Rejects with UnsupportedPayloadError, or with the error that sending this proposal alone causes. */
  add(
    { service, request }: Asked,
    { until, isCommitted = false, answerBytes = 0, passesHolds = false }: ProposeOptions = {},
  ): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      if (!isCommitted) until?.throwIfAborted();
      const payload = encodePayload(request, "request");
      const bytes = payload.length + OVERHEAD_BYTES + answerBytes;
      const pending: Pending = {
        proposal: [++this.#latest, service, payload],
        bytes,
        barrier: this.#barrier,
        resolve,
        reject,
      };
      this.#unanswered.add(this.#latest);
      this.#queue.add(this.#latest, pending);
      if (passesHolds) this.#passing.add(pending);
      if (until !== undefined)
        pending.unsubscribe = whenAborted(until, () => this.#giveUp(pending, until, isCommitted));
      this.#flushSoon();
    });
  }

  /** Holds the proposals that are added from now on, until the returned function is called (PO3). */
  hold(): () => void {
    const hold = { after: this.#latest };
    const release = (): void => {
      this.#holds.delete(hold);
      this.#flushSoon();
    };
    this.#holds.add(hold);
    const forget = whenAborted(this.#port.signal, release);
    return () => {
      forget();
      release();
    };
  }

  #giveUp(pending: Pending, until: AbortSignal, isCommitted: boolean): void {
    if (!isCommitted && this.#queue.delete(pending.proposal[0])) this.#settle(pending).reject(until.reason);
    else this.#barrier = Math.max(this.#barrier, pending.proposal[0]); // PO1
  }

  get #oldest(): number {
    return this.#unanswered.first ?? Infinity;
  }

  #flushSoon(): void {
    if (this.#isFlushing || this.#queue.size === 0) return;
    this.#isFlushing = true;
    void Promise.resolve().then(() => this.#flush());
  }

  async #flush(): Promise<void> {
    const { window, signal } = this.#port;
    try {
      for (let next = this.#nextBatch(); next.length > 0; next = this.#nextBatch()) {
        const bytes = next.reduce((sum, each) => sum + each.bytes, 0);
        const permit = window.tryAcquire(bytes) ?? (await window.acquire(bytes, signal));
        // Callers may have given up during the wait.
        const batch = next.filter((each) => this.#queue.delete(each.proposal[0]));
        if (batch.length > 0) void this.#send(batch, permit);
        else window.release(permit, 0);
      }
    } catch (error) {
      for (const each of this.#queue.values()) {
        this.#queue.delete(each.proposal[0]);
        this.#settle(each).reject(error);
      }
    }
    this.#isFlushing = false;
  }

  #nextBatch(): readonly Pending[] {
    const batch: Pending[] = [];
    const oldest = this.#oldest;
    const lengthMax = Math.min(PROPOSALS_MAX, Math.max(OUTCOMES_PER_TURN, this.#unanswered.size / CALLS_IN_FLIGHT));
    const heldAfter = this.#heldAfter;
    let bytes = 0;
    for (const pending of this.#queue.values()) {
      if (pending.proposal[0] > heldAfter) return batch.length > 0 ? batch : this.#nextPassing(); // PO3
      bytes += pending.bytes;
      if (pending.barrier >= oldest || batch.length >= lengthMax) break; // PO1, PO2
      if (batch.length > 0 && bytes > PROPOSED_BYTES_MAX) break;
      batch.push(pending);
    }
    return batch;
  }

  get #heldAfter(): number {
    return this.#holds.first?.after ?? Infinity;
  }

  /** Ignores barriers, which may be waiting for a held proposal. */
  #nextPassing(): readonly Pending[] {
    const queued = [...this.#passing].filter(({ proposal }) => this.#queue.get(proposal[0]) !== undefined);
    return queued.slice(0, PROPOSALS_MAX);
  }

  async #send(batch: readonly Pending[], permit: Permit): Promise<void> {
    try {
      const proposals = batch.map(({ proposal }) => proposal);
      const { outcomes, isRepeated } = await this.#port.send(proposals, this.#oldest);
      const paced = this.#pacer.admit(batch.length, this.#unanswered.size);
      if (paced !== null) {
        await paced;
        this.#port.signal.throwIfAborted();
      }
      for (const [place, pending] of batch.entries()) {
        const outcome = outcomes[place] as Outcome;
        if (isRepeated && !("isKept" in outcome)) this.#barrier = Math.max(this.#barrier, pending.proposal[0]); // PO2
        this.#settle(pending).resolve(outcome);
      }
    } catch (error) {
      for (const pending of batch) {
        if (batch.length === 1) this.#settle(pending).reject(error);
        else this.#sendAlone(pending);
      }
    }
    const carriedBytes = batch.reduce((sum, { proposal }) => sum + proposal[2].length + OVERHEAD_BYTES, 0);
    this.#port.window.release(permit, carriedBytes);
  }

  /** A batch fails if one proposal is faulty or the answers exceed a message. Neither may fail the others. */
  #sendAlone(pending: Pending): void {
    this.#port.window.acquire(pending.bytes, this.#port.signal).then(
      (permit) => this.#send([pending], permit),
      (error: unknown) => this.#settle(pending).reject(error),
    );
  }

  #settle(pending: Pending): Pending {
    pending.unsubscribe?.();
    this.#unanswered.delete(pending.proposal[0]);
    if (this.#passing.size > 0) this.#passing.delete(pending);
    this.#flushSoon();
    return pending;
  }
}
