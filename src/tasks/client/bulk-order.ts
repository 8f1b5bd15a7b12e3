/**
 * Keeps a process's later calls in order with its running bulk calls. No request waits in the line for that.
 *
 * BO1. Before a request that names a task, each running bulk call handles that one task, and leaves it alone afterwards.
 * BO2. A call that concerns a whole type waits for the bulk calls that it conflicts with, before it enters the line.
 */
import type { RequestOf, TaskRequest } from "../../../machines/tasks/requests.js";
import type { BoardLine } from "./board-line.js";

export type BulkRequest = Pick<RequestOf<"task.sweep">, "action" | "filter" | "reason" | "by">;

export interface RunningBulkCall {
  readonly request: BulkRequest;
  /** Called just before `later` enters the line. */
  precede(line: BoardLine, later: TaskRequest): void;
  /** Leaves out a task that is about to be created under a new id. */
  exclude(id: string, type: string): void;
}

export class BulkOrder {
  /** The running calls in their order, each with its end. */
  readonly #running = new Map<RunningBulkCall, Promise<void>>();
  /** What the latest waiting `resume` of each type waits for. */
  readonly #resumes = new Map<string, Promise<unknown>>();

  /** Returns the function that ends the call. */
  add(call: RunningBulkCall): () => void {
    let end: () => void;
    this.#running.set(call, new Promise((resolve) => (end = resolve)));
    return () => {
      this.#running.delete(call);
      end();
    };
  }

  precede(line: BoardLine, later: TaskRequest): void {
    if (this.#running.size === 0) return;
    for (const call of this.#running.keys()) call.precede(line, later); // BO1
  }

  exclude(id: string, type: string): void {
    for (const call of this.#running.keys()) call.exclude(id, type);
  }

  /** Returns the end of the running calls with this action on one of the types, or on any. Null if there are none. */
  endOf(action: BulkRequest["action"], types?: readonly string[]): Promise<unknown> | null {
    const ends: Promise<void>[] = [];
    for (const [{ request }, end] of this.#running) {
      const { taskType } = request.filter;
      const overlaps = taskType === undefined || types === undefined || types.includes(taskType);
      if (request.action === action && overlaps) ends.push(end);
    }
    return ends.length === 0 ? null : Promise.all(ends);
  }

  /** Calls `send` when a `resume` can start no task that is to be cancelled. A `pause` waits only for such a `resume`. */
  inOrder<Answer>(
    { type, taskType }: RequestOf<"type.pause" | "type.resume">,
    send: () => Promise<Answer>,
  ): Promise<Answer> {
    const earlier = this.#resumes.get(taskType);
    const cancelled = type === "type.resume" ? this.endOf("cancel", [taskType]) : null;
    if (cancelled === null) return earlier?.then(send) ?? send();
    const turn = Promise.all([earlier, cancelled]);
    this.#resumes.set(taskType, turn);
    return turn.then(() => {
      if (this.#resumes.get(taskType) === turn) this.#resumes.delete(taskType);
      return send();
    });
  }
}
