/**
 * The handlers that still run after their calls have timed out or were cancelled. Each keeps its slot among the node's
 * `concurrency` handlers until it ends, or until it is abandoned after the same grace period as a task's handler.
 */
import { graceMsOf } from "../../../../machines/state/grace-period.js";
import { logAbandoned } from "../core/abandoned-handlers.js";
import { afterGrace } from "../core/aborted-handlers.js";
import type { NodeCore } from "../core/core.js";

/** A call that has been answered. */
export interface LateCall {
  readonly id: string;
  readonly name: string;
  /** The time that the call had left when it arrived. */
  readonly timeoutMs: number;
}

interface Slot {
  readonly stopTimer: () => void;
  readonly onFree: () => void;
}

export class LateHandlers {
  readonly #core: NodeCore;
  readonly #slots = new Map<LateCall, Slot>();
  readonly #ids = new Set<string>();

  constructor(core: NodeCore) {
    this.#core = core;
  }

  get size(): number {
    return this.#slots.size;
  }

  has(id: string): boolean {
    return this.#ids.has(id);
  }

  add(call: LateCall, onFree: () => void): void {
    const stopTimer = afterGrace(this.#core, graceMsOf(call.timeoutMs), () => this.#abandon(call));
    this.#slots.set(call, { stopTimer, onFree });
    this.#ids.add(call.id);
  }

  /** Frees the slot of this call, if it has one. */
  free(call: LateCall): void {
    const slot = this.#slots.get(call);
    if (slot === undefined) return;
    this.#slots.delete(call);
    this.#ids.delete(call.id);
    slot.stopTimer();
    slot.onFree();
  }

  /** Stops following the handlers, when the node ends. */
  close(): void {
    for (const { stopTimer } of this.#slots.values()) stopTimer();
    this.#slots.clear();
    this.#ids.clear();
  }

  #abandon(call: LateCall): void {
    logAbandoned(this.#core, { kind: "call", name: call.name, id: call.id });
    this.free(call);
  }
}
