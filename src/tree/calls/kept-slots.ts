/**
 * The calls to one member of a pool that have ended for their callers, while their handlers may still run. They stay in
 * the member's load until it sends an answer without `handlerRuns`. A plain child never sets that field, so its first
 * answer frees the slot.
 *
 * There is no timer: the member measures the grace period, and a member that stays silent loses its session.
 */
import type { Clock } from "../../base/time/clock.js";
import type { OutgoingCall } from "./call-entry.js";

export class KeptSlots {
  readonly #releases = new Map<string, () => void>();

  keep(call: OutgoingCall): void {
    if (call.keepSlot !== undefined && !this.#releases.has(call.id)) this.#releases.set(call.id, call.keepSlot());
  }

  free(id: string): void {
    const release = this.#releases.get(id);
    this.#releases.delete(id);
    release?.();
  }

  /** Call it when the session ends. The pool first has to learn of that, or it would give the slots to waiting calls. */
  freeAll(clock: Clock): void {
    for (const release of this.#releases.values()) clock.defer(release);
    this.#releases.clear();
  }
}
