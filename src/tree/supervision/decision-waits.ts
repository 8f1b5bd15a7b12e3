/**
 * Waits for a supervisor's decisions. They are kept by child, so that a decision costs the same however many other children
 * are being started or stopped.
 */
import type { SupervisionDecision } from "../../../machines/supervision/supervision.js";
import { whenAborted } from "../../base/async/abort.js";

interface Wait {
  isOver(decision: SupervisionDecision): boolean;
  resolve(decision: SupervisionDecision | null): void;
}

export class DecisionWaits {
  readonly #byChild = new Map<string, Set<Wait>>();
  #isClosed = false;

  /** Resolves with the next decision about the child that `isOver` accepts, or with null if the wait is ended before. */
  until(id: string, isOver: Wait["isOver"], signal?: AbortSignal): Promise<SupervisionDecision | null> {
    if (this.#isClosed) return Promise.resolve(null);
    return new Promise((resolve) => {
      const waits = this.#byChild.get(id) ?? new Set<Wait>();
      const wait = { isOver, resolve };
      waits.add(wait);
      this.#byChild.set(id, waits);
      if (signal === undefined) return;
      whenAborted(signal, () => {
        waits.delete(wait);
        resolve(null);
      });
    });
  }

  decided(decision: SupervisionDecision): void {
    const waits = this.#byChild.get(decision.id);
    if (waits === undefined) return;
    for (const wait of waits) {
      if (!wait.isOver(decision)) continue;
      waits.delete(wait);
      wait.resolve(decision);
    }
    if (waits.size === 0) this.#byChild.delete(decision.id);
  }

  close(): void {
    this.#isClosed = true;
    this.endAll();
  }

  /** Ends the present waits without a decision. */
  endAll(): void {
    for (const waits of this.#byChild.values()) for (const wait of waits) wait.resolve(null);
    this.#byChild.clear();
  }
}
