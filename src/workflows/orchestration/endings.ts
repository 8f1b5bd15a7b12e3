/** Who waits for the end of a run. One that ends in this process tells at once; for others the state is asked. */
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import { Run } from "../../../machines/workflows/run.js";
import { stateOf, type WorkflowState } from "../../../machines/workflows/views.js";
import type { Settlers } from "../../base/async/settlers.js";
import type { StateManager } from "../state/state-manager.js";
import { runNotFound } from "./run-writer.js";

export interface Waiter extends Settlers<WorkflowState> {
  /** The wait goes on while the run's undo is failed. */
  readonly awaitsUndo?: true;
}

function isOverFor({ awaitsUndo }: Waiter, run: RunSummary): boolean {
  return hasEnded(run) && !(awaitsUndo === true && run.undo === "failed");
}

/** An undo can wait for an operator for days, so one look reads only so many such runs, and they take turns. */
const UNDOS_PER_LOOK = 50;

export class Endings {
  readonly #state: StateManager;
  readonly #waiters = new Map<string, Set<Waiter>>();
  /** Where the next look continues among the awaited undos. */
  #nextUndo = 0;

  constructor(state: StateManager) {
    this.#state = state;
  }

  get ids(): readonly string[] {
    return [...this.#waiters.keys()];
  }

  /** Until the returned function is called. */
  add(id: string, waiter: Waiter): () => void {
    const waiters = this.#waiters.get(id) ?? new Set();
    this.#waiters.set(id, waiters.add(waiter));
    return () => {
      if (waiters.delete(waiter) && waiters.size === 0) this.#waiters.delete(id);
    };
  }

  tell(run: Run, waiters: Iterable<Waiter> = this.#waiters.get(run.summary.id) ?? []): void {
    for (const waiter of waiters) if (isOverFor(waiter, run.summary)) waiter.resolve(stateOf(run));
  }

  /** Only those are told who waited before it asked: later ones may wait for the end of a re-run. */
  async look(wanted: readonly string[]): Promise<void> {
    const ids = this.#takeTurn(wanted);
    if (ids.length === 0) return;
    const waiting = new Map(ids.map((id) => [id, [...(this.#waiters.get(id) ?? [])]]));
    for (const summary of await this.#state.list({ ids, limit: ids.length }))
      if (waiting.get(summary.id)?.some((waiter) => isOverFor(waiter, summary)) !== true) waiting.delete(summary.id);
    for (const [id, waiters] of waiting) {
      const stored = await this.#state.load(id);
      if (stored === null) for (const waiter of waiters) waiter.reject(runNotFound(id));
      else if (hasEnded(stored.summary)) this.tell(new Run(stored.summary, stored), waiters);
    }
  }

  reject(error: unknown): void {
    for (const waiters of this.#waiters.values()) for (const waiter of waiters) waiter.reject(error);
  }

  #takeTurn(ids: readonly string[]): readonly string[] {
    if (ids.length <= UNDOS_PER_LOOK) return ids;
    const isUndo = (id: string): boolean => [...(this.#waiters.get(id) ?? [])].every(({ awaitsUndo }) => awaitsUndo);
    const undos = ids.filter(isUndo);
    const start = this.#nextUndo < undos.length ? this.#nextUndo : 0;
    this.#nextUndo = start + UNDOS_PER_LOOK;
    return [...ids.filter((id) => !isUndo(id)), ...undos.slice(start, this.#nextUndo)];
  }
}
