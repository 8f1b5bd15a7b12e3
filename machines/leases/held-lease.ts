/**
 * One lease as the process sees it that holds by it.
 *
 * LH1. It is sure until a little less than the lease's length after it first sent the latest request that was answered: the host
 *      counts from that request's arrival or later, and clocks differ in speed by at most 2 %. Late answers change nothing.
 * LH2. It is longer only when the host has said so: the host then keeps it for that long already.
 */
import { leaseSureUntilMs } from "../log/lease-book.js";

export type LeaseState =
  /** Nobody else can have what is held by it. */
  | "held"
  /** As before, but the host has not answered for long. */
  | "suspended"
  /** Others may have it. Nothing brings it back. */
  | "lost";

export class HeldLease {
  #leaseMs: number;
  #provenMs: number;
  #isLost = false;

  /** `sentMs`: when the request was first sent by which it was opened. */
  constructor(leaseMs: number, sentMs: number) {
    this.#leaseMs = leaseMs;
    this.#provenMs = sentMs;
  }

  /** How long the host keeps it without a word, milliseconds. */
  get leaseMs(): number {
    return this.#leaseMs;
  }

  stateAt(nowMs: number): LeaseState {
    this.#isLost ||= nowMs >= this.#sureUntilMs;
    if (this.#isLost) return "lost";
    return nowMs < this.#suspendedAtMs ? "held" : "suspended";
  }

  /** The host has answered what was first sent at that time. */
  answered(sentMs: number, nowMs: number): void {
    if (this.stateAt(nowMs) !== "lost") this.#provenMs = Math.max(this.#provenMs, sentMs);
  }

  /** The host keeps it for so long from now on; never for less than before. */
  lengthened(leaseMs: number): void {
    this.#leaseMs = Math.max(this.#leaseMs, leaseMs); // LH2
  }

  /** The host says that it is gone, or it was given back. */
  end(): void {
    this.#isLost = true;
  }

  /** When to ask the host to keep it, milliseconds: a third of its length after the latest answered request. */
  get renewAtMs(): number {
    return this.#provenMs + this.#leaseMs / 3;
  }

  /** How long it is certain to last without another answer, in milliseconds; 0 once it is lost. */
  leftMs(nowMs: number): number {
    return this.stateAt(nowMs) === "lost" ? 0 : this.#sureUntilMs - nowMs;
  }

  /** When its state changes next if the host does not answer, milliseconds. */
  changesAtMs(nowMs: number): number {
    return nowMs < this.#suspendedAtMs ? this.#suspendedAtMs : this.#sureUntilMs;
  }

  /** A renewal has been under way for as long as there is from one to the next. */
  get #suspendedAtMs(): number {
    return this.#provenMs + (this.#leaseMs * 2) / 3;
  }

  get #sureUntilMs(): number {
    return leaseSureUntilMs(this.#provenMs, this.#leaseMs); // LH1
  }
}

/**
 * How long one attempt to renew a lease may take before it is repeated, given the timeout of other calls. In a slow log, an
 * answer takes two commits of up to a fifth of the lease each. An attempt either waits for both, or leaves its repetition
 * the time to.
 */
export function renewalTimeoutMs(leaseMs: number, usualMs: number): number {
  return usualMs <= leaseMs / 5 ? leaseMs / 5 : Math.max(usualMs, 0.45 * leaseMs);
}
