/**
 * Cancels the tasks and child workflows that a run has given up, while this process owns the run. A recall stays in the
 * run's record until it is done, so the next owner repeats it. Each proceeds on its own: the undo of a child may take long.
 */
import { type ChildEnd, recallKey, settleRecalls } from "../../../machines/workflows/children.js";
import type { Recall, RunSummary } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import { sleep } from "../../base/async/sleep.js";
import { attemptId } from "../execution/assignment.js";
import { pauseAfterMs } from "../execution/waiting.js";
import type { RunWriter, WriterPort } from "./run-writer.js";

export interface RecallsPort extends WriterPort {
  /** Cancels the task or child with this id. For an awaited recall, resolves with the child's end if it can undo steps. */
  recall(recall: Recall, id: string, signal: AbortSignal): Promise<ChildEnd | null>;
  /** Resolves when the run has no predecessor left. */
  predecessorsEnded(run: RunSummary, signal: AbortSignal): Promise<null>;
}

export class RunRecalls {
  readonly #port: RecallsPort;
  readonly #writer: RunWriter;
  /** The recalls that are in flight, or done but not yet written, by `recallKey`. */
  readonly #started = new Map<string, AbortController>();
  /** The creations of the tasks and child workflows that were given up, by their ids. */
  readonly #creations = new Map<string, Promise<unknown>>();
  /** The recalls that the next write closes together. */
  #batch: Map<string, ChildEnd | null> | null = null;

  constructor(port: RecallsPort, writer: RunWriter) {
    this.#port = port;
    this.#writer = writer;
  }

  /** Delays the recall of a task or child workflow until its creation has settled. */
  afterCreation(id: string, creation: Promise<unknown>): void {
    this.#creations.set(id, creation);
  }

  /** Starts the recalls of the written run that are not in flight, and aborts those that it no longer has. */
  match({ summary, recalls }: Run): void {
    if (recalls.length + this.#started.size === 0) return;
    const open = new Map(recalls.map((recall) => [recallKey(recall), recall]));
    for (const key of this.#started.keys()) if (!open.has(key)) this.#abort(key);
    for (const [key, recall] of open) {
      if (this.#started.has(key)) continue;
      const abort = new AbortController();
      this.#started.set(key, abort);
      void this.#perform(recall, summary, abort.signal);
    }
  }

  stop(): void {
    for (const key of this.#started.keys()) this.#abort(key);
    this.#batch = null;
  }

  #abort(key: string): void {
    this.#started.get(key)?.abort();
    this.#started.delete(key);
  }

  async #perform(recall: Recall, run: RunSummary, signal: AbortSignal): Promise<void> {
    const id = attemptId(run, recall.step, recall.token);
    await this.#creations.get(id)?.catch(() => {});
    this.#creations.delete(id);
    do {
      try {
        const end = await (recall.isPredecessor === true
          ? this.#port.predecessorsEnded(run, signal)
          : this.#port.recall(recall, id, signal));
        if (!signal.aborted) this.#settle(recall, end);
        return;
      } catch (error) {
        if (!signal.aborted) this.#port.complain(error);
        await sleep(this.#port.clock, pauseAfterMs(Infinity), signal);
      }
    } while (!signal.aborted);
  }

  #settle(recall: Recall, end: ChildEnd | null): void {
    this.#batch ??= this.#submitBatch();
    this.#batch.set(recallKey(recall), end);
  }

  /** A batch takes further recalls until it is first decided. */
  #submitBatch(): Map<string, ChildEnd | null> {
    const batch = new Map<string, ChildEnd | null>();
    this.#writer.submit({
      apply: (run) => {
        if (this.#batch === batch) this.#batch = null;
        return settleRecalls(run, batch);
      },
    });
    return batch;
  }
}
