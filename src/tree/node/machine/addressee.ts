/**
 * The child that one entry of `machineOptions.children` stands for, through all its restarts. An entry with other `args`,
 * or one that is listed again, has the same path but another addressee. Events and calls keep their addressee, so that
 * they never reach a successor.
 */
import type { NodeCore } from "../core/core.js";

/**
 * - `coming`: it waits for its turn or its predecessor's end, or starts for the first time.
 * - `present`: its first start has succeeded or failed. Its link decides what happens to a call.
 * - `gone`: it has left the list, and has ended or will never start.
 */
type AddresseeState = "coming" | "present" | "gone";

export class Addressee {
  readonly id: string;
  readonly args: unknown;
  /** The events that wait for it or for its descendants. */
  eventCount = 0;
  /** The calls that wait for its first start. */
  callCount = 0;
  #state: AddresseeState = "coming";
  #waiters: Set<() => void> | null = null;

  constructor(id: string, args: unknown) {
    this.id = id;
    this.args = args;
  }

  get state(): AddresseeState {
    return this.#state;
  }

  /** Wakes the waiters, oldest first. An addressee that is gone stays so. */
  become(state: "present" | "gone"): void {
    if (this.#state === "gone") return;
    this.#state = state;
    for (const wake of this.#waiters ?? []) wake();
    this.#waiters = null;
  }

  /** Calls back once: when it is no longer coming, after `waitMs`, or at the node's end. Returns how to cancel that. */
  wait(core: NodeCore, waitMs: number, callback: () => void): () => void {
    const waiters = (this.#waiters ??= new Set());
    const wake = (): void => {
      cancel();
      callback();
    };
    const cancelTimer = core.wait(wake, waitMs);
    const cancel = (): void => {
      cancelTimer();
      waiters.delete(wake);
    };
    waiters.add(wake);
    return cancel;
  }
}
