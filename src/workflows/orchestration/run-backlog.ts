/**
 * The queued runs that an orchestrator knows of, and the choice of the next one.
 *
 * WQB1. Runs are taken in the order of their top run's creation, so that work which has begun is finished first.
 * WQB2. Once large fan-outs have had their share of the slots, the first other run passes them. Runs that retry a
 *       step count as part of a large fan-out.
 */
import { ANY_WORKER, FAN_OUT } from "../../../machines/workflows/queue-entry.js";
import { FREE_MAX, type FreeRun } from "../state/state-manager.js";
import type { RunSlots } from "./run-slots.js";

const UNKNOWN_DEMANDS: readonly string[] = [ANY_WORKER];

/** A run has no demands on record if its owner has died, or if it was stored by a release up to 0.6.0. */
export function demandsOf({ demands }: FreeRun): readonly string[] {
  return demands ?? UNKNOWN_DEMANDS;
}

const rankOf = ({ rankMs }: FreeRun): number => rankMs ?? 0;
const isFanOut = (run: FreeRun): boolean => demandsOf(run).includes(FAN_OUT);

export class RunBacklog {
  /** The state has more queued runs than these. */
  hasMore = false;
  readonly #slots: RunSlots;
  #runs: FreeRun[] = [];

  constructor(slots: RunSlots) {
    this.#slots = slots;
  }

  get size(): number {
    return this.#runs.length;
  }

  /** The demands for which a run lets later runs pass at present. */
  get yieldingDemands(): readonly string[] {
    const { blockedDemands } = this.#slots;
    return this.#runs.some(isFanOut) ? [...blockedDemands, FAN_OUT] : blockedDemands;
  }

  replace(runs: readonly FreeRun[], hasMore: boolean): void {
    this.#runs = runs.toSorted((one, other) => rankOf(one) - rankOf(other)); // WQB1
    this.hasMore = hasMore;
  }

  /** Ignores a run that may rank behind runs which only the state knows. */
  add(run: FreeRun): void {
    this.hasMore ||= this.size >= FREE_MAX;
    const index = this.#runs.findLastIndex((each) => rankOf(each) <= rankOf(run)) + 1;
    if (this.hasMore && index === this.size) return;
    this.#runs.splice(index, 0, run);
    if (this.size > 2 * FREE_MAX) this.#runs.pop();
  }

  /** Removes and returns the next run for which there is a slot. */
  take(): FreeRun | undefined {
    const slots = this.#slots;
    if (this.size === 0 || slots.isExhausted) return undefined;
    const fits = (run: FreeRun): boolean => slots.hasRoomFor(demandsOf(run));
    const passing = slots.hasFanOutItsShare ? this.#runs.findIndex((run) => !isFanOut(run) && fits(run)) : -1; // WQB2
    const index = passing >= 0 ? passing : this.#runs.findIndex(fits);
    return index < 0 ? undefined : this.#runs.splice(index, 1)[0];
  }
}
