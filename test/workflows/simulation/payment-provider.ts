/** A payment provider that answers each idempotency key once, and sometimes takes the money and loses its answer. */
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "./dags.js";

// A stack is written with the step, and its paths would make a seed differ from machine to machine.
export const scriptedError = (fields: object = {}): Error =>
  Object.assign(new Error("as scripted"), { stack: undefined }, fields);

const FAULTS = ["none", "none", "unreachable", "declined", "silent", "reset", "garbled"] as const;

function silence(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(scriptedError())));
}

export class PaymentProvider {
  /** The faults are over. A key that was declined stays declined. */
  isCalm = false;
  readonly #random: Random;
  /** What the customer has paid under each key; 0 after a refund. */
  readonly #paid = new Map<string, number>();
  readonly #declined = new Set<string>();

  constructor(random: Random) {
    this.#random = random;
  }

  get paidCents(): number {
    return [...this.#paid.values()].reduce((sum, cents) => sum + cents, 0);
  }

  /** Resolves with the payment's id. */
  async charge(key: string, cents: number, signal: AbortSignal): Promise<unknown> {
    const fault = this.isCalm ? "none" : pick(this.#random, FAULTS);
    if (fault === "unreachable") throw scriptedError({ code: "ECONNREFUSED" });
    if (fault === "declined" && !this.#paid.has(key)) this.#declined.add(key);
    if (this.#declined.has(key)) throw scriptedError({ code: "DECLINED", isFinal: true });
    if (!this.#paid.has(key)) this.#paid.set(key, cents);
    if (fault === "reset") throw scriptedError({ cause: scriptedError({ code: "ECONNRESET" }) });
    if (fault === "silent") await silence(signal);
    return fault === "garbled" ? new Map() : key;
  }

  async confirm(signal: AbortSignal): Promise<void> {
    if (!this.isCalm && this.#random() < 0.5) await silence(signal);
  }

  refund(paymentId: string): void {
    this.#paid.set(paymentId, 0);
  }

  refundAll(): void {
    for (const key of this.#paid.keys()) this.refund(key);
  }
}
