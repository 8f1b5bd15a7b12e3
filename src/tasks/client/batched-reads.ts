/** Sends reads of the task queue in batches: one is in flight, and the next has all that came meanwhile. */
import type { TaskAnswer, TaskRequest } from "../../../machines/tasks/requests.js";
import { fullOutcome } from "../../../machines/tasks/reading/short-forms.js";
import { type AnswerTo, type Pending, settle } from "./board-line.js";
import type { RemoteBoard } from "./task-board.js";

const BATCH_READS_MAX = 64;

export class BatchedReads {
  readonly #board: RemoteBoard;
  readonly #countMax: () => number;
  /** It begins with the batch in flight. */
  readonly #pending: Pending[] = [];

  /** `countMax` returns how many reads the next batch may have, which is at least one. */
  constructor(board: RemoteBoard, countMax: () => number = () => Infinity) {
    this.#board = board;
    this.#countMax = countMax;
  }

  /** @throws what `RemoteBoard.ask` throws */
  ask<Type extends TaskAnswer["type"]>(request: TaskRequest): Promise<AnswerTo<Type>> {
    return new Promise((resolve: (answer: AnswerTo<Type>) => void, reject) => {
      if (this.#pending.push({ request, resolve, reject }) === 1) this.#sendSoon();
    });
  }

  #sendSoon(): void {
    this.#board.clock.defer(() => void this.#send());
  }

  /** The root answers only the first of the reads if their answers are large. */
  async #send(): Promise<void> {
    const requests = this.#pending.slice(0, Math.min(this.#countMax(), BATCH_READS_MAX)).map(({ request }) => request);
    try {
      const { outcomes } = await this.#board.ask<"batch">({ type: "batch", requests });
      for (const outcome of outcomes.map(fullOutcome)) settle(this.#pending.shift() as Pending, outcome);
    } catch (error) {
      for (const pending of this.#pending.splice(0, requests.length)) pending.reject(error);
    }
    if (this.#pending.length > 0) this.#sendSoon();
  }
}
