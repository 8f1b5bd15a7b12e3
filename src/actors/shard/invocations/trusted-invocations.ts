/**
 * The invocations that this process has run, survived and handed over. If one comes back with crash marks, the other
 * pods were probably at fault, so it is no suspect here. It keeps its marks: a mistake costs one more crash, which also
 * ends this trust.
 */
import type { ActorRecord } from "../steps/record.js";

const TRUSTED_MAX = 50_000;

export class TrustedInvocations {
  /** Two generations, so that the oldest keys are dropped together. */
  #newer = new Set<string>();
  #older = new Set<string>();

  add({ incarnation }: ActorRecord, serial: number): void {
    this.#newer.add(`${incarnation} ${serial}`);
    if (this.#newer.size < TRUSTED_MAX / 2) return;
    this.#older = this.#newer;
    this.#newer = new Set();
  }

  has({ incarnation }: ActorRecord, serial: number): boolean {
    const key = `${incarnation} ${serial}`;
    return this.#newer.has(key) || this.#older.has(key);
  }
}
