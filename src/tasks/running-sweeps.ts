/**
 * The unanswered steps of bulk operations, and which later requests must wait for them.
 *
 * A step may need many commits of the backlog. Later requests wait for it only briefly, and then overtake it as another
 * process's would. They wait to its end if its caller has given up, or if it would cancel the tasks that they create.
 */
import { wishesOf } from "../../machines/tasks/backlog/client-requests.js";
import type { RequestOf, TaskRequest } from "../../machines/tasks/requests.js";
import type { Clock } from "../base/time/clock.js";

type Sweep = RequestOf<"task.sweep">;

interface RunningSweep {
  readonly request: Sweep;
  readonly until: AbortSignal | undefined;
  isSlow: boolean;
}

const SLOW_MS = 1_000;

export class RunningSweeps {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #running = new Set<RunningSweep>();

  /** `onChange` is called when a request that had to wait may be free. */
  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  /** `answered` must not reject. */
  async add(request: Sweep, until: AbortSignal | undefined, answered: Promise<void>): Promise<void> {
    const sweep: RunningSweep = { request, until, isSlow: false };
    this.#running.add(sweep);
    const timer = this.#clock.setTimeout(() => {
      sweep.isSlow = true;
      this.#onChange();
    }, SLOW_MS);
    await answered;
    this.#clock.clearTimeout(timer);
    this.#running.delete(sweep);
    this.#onChange();
  }

  blocks(later: TaskRequest): boolean {
    for (const { request, until, isSlow } of this.#running)
      if (!isSlow || until?.aborted === true || couldCancel(request, later)) return true;
    return false;
  }
}

/** After the first step, `rest` keeps newer tasks out. */
function couldCancel({ action, filter, rest }: Sweep, later: TaskRequest): boolean {
  if (action !== "cancel" || rest !== null) return false;
  if (later.type === "task.redrive" || later.type === "task.sweep") return true;
  const created = wishesOf(later) ?? [];
  return created.some(({ type }) => filter.taskType === undefined || filter.taskType === type);
}
