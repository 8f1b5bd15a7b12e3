/** Lists, read a page at a time, and the selections and options of bulk calls. */
import type { TaskQueue, TaskSummary } from "../../../machines/tasks/reading/descriptions.js";
import { type Page, PAGE_BYTES_MAX, type PageWish, type TaskFilter } from "../../../machines/tasks/requests.js";
import { TASK_STATES, type TaskState } from "../../../machines/tasks/task.js";
import { flag, nonNegativeInteger, oneOf, positiveInteger } from "../../base/option-checks.js";
import type { HostWaitOptions } from "../../coordination/client/client.js";
import { PagePacer } from "../../coordination/client/page-pacer.js";
import type { RemoteBoard } from "../client/task-board.js";
import { type DeclaredTask, typeOf } from "../task-definition.js";
import { taskName } from "../task-names.js";
import { waitIn } from "../task-waits.js";

/** Which part of a list is read. */
export interface ListOptions extends HostWaitOptions {
  /** How many items are left out at the beginning. @default 0 */
  readonly offset?: number;
  /** How many items at most. @default 100 */
  readonly limit?: number;
}

/** Selects tasks. All that is given must hold. */
export interface TaskSelection {
  /** Only tasks in this state. @default any */
  readonly state?: TaskState | undefined;
  /** A type's name or declaration. @default any */
  readonly type?: string | DeclaredTask<never, unknown> | undefined;
  /** A label that the task's `needs` name. @default any */
  readonly capability?: string | undefined;
}

export interface TaskListOptions extends ListOptions, TaskSelection {
  /** Whether the `oldest` or the `newest` tasks come first. @default "oldest" */
  readonly order?: "oldest" | "newest" | undefined;
}

export interface QueueListOptions extends ListOptions {
  /** Also lists the queues whose tasks are all `limited`, with `waiting: 0`. @default false */
  readonly includeLimited?: boolean;
}

/** Options of `cancelMany` and `redriveMany`. */
export interface BulkOptions {
  /** Called after each batch. `total` counts the matches at the start; fewer are handled if some end meanwhile. */
  readonly onProgress?: ((progress: { readonly count: number; readonly total: number }) => void) | undefined;
}

/** What `redriveMany` has done. */
export interface RedriveResult {
  /** How many tasks are queued again. */
  readonly count: number;
  /** How many matching tasks it has left as they are. Absent if there are none. */
  readonly skipped?: number;
  /**
   * The skipped tasks, counted by the `reason` with which `redrive` rejects them, such as `GIVEN_UP` or `REPLACED`.
   * `COMPLETED_LATE` counts those of the type `ft.completedLate`.
   */
  readonly reasons?: Readonly<Record<string, number>>;
}

export const SELECTION = ["state", "type", "capability"] as const;

export function toFilter({ state, type, capability }: TaskSelection, states = TASK_STATES): TaskFilter {
  return {
    state: state === undefined ? null : oneOf("state", state, states),
    ...(type !== undefined && { taskType: typeOf(type) }),
    ...(capability !== undefined && { capability: taskName("capability", capability) }),
  };
}

export async function listTasks(
  board: RemoteBoard,
  options: TaskListOptions,
  wait: HostWaitOptions | undefined,
): Promise<readonly TaskSummary[]> {
  const within = waitIn(options, [...SELECTION, "order", "offset", "limit"], wait);
  const { order = "oldest", offset = 0, limit = 100 } = options;
  const type = oneOf("order", order, ["oldest", "newest"]) === "oldest" ? "task.list" : "task.latest";
  const filter = toFilter(options);
  const pacer = new PagePacer(board.node, PAGE_BYTES_MAX);
  return await collect(board, { offset, limit }, within, (page, until) =>
    pacer.read((size) => board.ask<"task.listed">({ type, ...filter, ...page, ...size }, until)),
  );
}

/** Lists the oldest dead tasks that a retry would run again. The failures of the others went to their owners. */
export async function listUnhandled(board: RemoteBoard, limit: number): Promise<readonly TaskSummary[]> {
  const filter = { state: "dead", omitsGivenUp: true } as const;
  return await collect(board, { limit }, undefined, (page, until) =>
    board.ask<"task.listed">({ type: "task.list", ...filter, ...page }, until),
  );
}

export async function listQueues(
  board: RemoteBoard,
  options: QueueListOptions,
  wait: HostWaitOptions | undefined,
): Promise<readonly TaskQueue[]> {
  const within = waitIn(options, ["includeLimited", "offset", "limit"], wait);
  const { includeLimited = false, offset = 0, limit = 100 } = options;
  const which = flag("includeLimited", includeLimited) && ({ includeLimited: true } as const);
  return await collect(board, { offset, limit }, within, (page, until) =>
    board.ask<"queue.listed">({ type: "queue.list", ...which, ...page }, until),
  );
}

/** A queue is slow once its first task has waited for longer. */
const WAIT_MAX_MS = 60_000;
const SLOW_QUEUES_MAX = 1_000;

/** Lists the slowest queue of each type that has a slow one, the slowest first. */
export async function listSlowQueues(board: RemoteBoard, nowMs: number): Promise<readonly TaskQueue[]> {
  const which = { includeLimited: true, oldestOfEachType: true } as const;
  const queues = await collect(board, { limit: SLOW_QUEUES_MAX }, undefined, (page, until) =>
    board.ask<"queue.listed">({ type: "queue.list", ...which, ...page }, until),
  );
  return queues.filter(({ sinceMs }) => nowMs - sinceMs > WAIT_MAX_MS);
}

export async function collect<Item>(
  board: RemoteBoard,
  options: ListOptions,
  wait: HostWaitOptions | undefined,
  read: (page: PageWish, until?: AbortSignal) => Promise<Page<Item>>,
): Promise<readonly Item[]> {
  const within = waitIn(options, ["offset", "limit"], wait);
  const { offset = 0, limit = 100 } = options;
  nonNegativeInteger("offset", offset);
  positiveInteger("limit", limit);
  return await board.within(within, async (until) => {
    const all: Item[] = [];
    for (;;) {
      const { items, hasMore } = await read({ offset: offset + all.length, limit: limit - all.length }, until);
      if (all.push(...items) >= limit || !hasMore) return all;
    }
  });
}
