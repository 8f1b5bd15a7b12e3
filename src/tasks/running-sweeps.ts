/**
 * The unanswered steps of bulk operations, and which later requests must wait for them.
 *
 * A step may need many commits of the backlog. Later requests wait for it only briefly, and then overtake it as another
 * process's would. They wait to its end if its caller has given up, or if one would undo the other.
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
/** Besides creations. A blocker may create a helper task. */
const STARTS_TASKS: ReadonlySet<TaskRequest["type"]> = new Set([
  "task.redrive",
  "task.reschedule",
  "task.pin",
  "task.block",
  "type.resume",
  "worker.register",
  "worker.update",
  "worker.block",
]);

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
      if (!isSlow || until?.aborted === true || conflicts(request, later)) return true;
    return false;
  }
}

/** Only the first step has a place among its caller's requests. After it, `rest` keeps newer tasks out. */
function conflicts({ action, filter, rest }: Sweep, later: TaskRequest): boolean {
  if (rest !== null) return false;
  if (later.type === "task.sweep") return later.action !== action;
  if (action === "redrive") return later.type === "task.cancel" && filter.state === "cancelled";
  if (STARTS_TASKS.has(later.type)) return true;
  const created = wishesOf(later) ?? [];
  return created.some(({ type }) => filter.taskType === undefined || filter.taskType === type);
}
