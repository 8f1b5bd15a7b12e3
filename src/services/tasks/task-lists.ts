/** The lists of the board, read a page at a time. */
import type { TaskSummary } from "../../../machines/tasks/descriptions.js";
import type { Page, PageWish } from "../../../machines/tasks/requests.js";
import { TASK_STATES, type TaskState } from "../../../machines/tasks/task.js";
import { InvalidOptionError } from "../../errors.js";
import { known, oneOf, positiveInteger, record } from "../../option-checks.js";
import type { RemoteBoard } from "./task-board.js";
import { taskName } from "./task-options.js";

/** Which part of a list is read. */
export interface ListOptions {
  /** How many items are left out at the beginning. @default 0 */
  readonly offset?: number;
  /** How many items at most. @default 100 */
  readonly limit?: number;
}

/** All that is given must hold. */
export interface TaskListOptions extends ListOptions {
  /** @default any */
  readonly state?: TaskState | undefined;
  /** @default any */
  readonly type?: string | undefined;
  /** A label that the task's `needs` name. @default any */
  readonly capability?: string | undefined;
}

export async function listTasks(board: RemoteBoard, options: TaskListOptions): Promise<readonly TaskSummary[]> {
  known("options", record("options", options), ["state", "type", "capability", "offset", "limit"]);
  const { state, type, capability, ...part } = options;
  const filter = {
    state: state === undefined ? null : oneOf("state", state, TASK_STATES),
    ...(type !== undefined && { taskType: taskName("type", type) }),
    ...(capability !== undefined && { capability: taskName("capability", capability) }),
  };
  return collect(part, (page) => board.ask<"task.listed">({ type: "task.list", ...filter, ...page }));
}

export async function collect<Item>(
  options: ListOptions,
  read: (page: PageWish) => Promise<Page<Item>>,
): Promise<readonly Item[]> {
  known("options", record("options", options), ["offset", "limit"]);
  const { offset = 0, limit = 100 } = options;
  if (!Number.isSafeInteger(offset) || offset < 0) throw new InvalidOptionError("offset", offset, "an integer >= 0");
  positiveInteger("limit", limit);
  const all: Item[] = [];
  for (;;) {
    const { items, hasMore } = await read({ offset: offset + all.length, limit: limit - all.length });
    if (all.push(...items) >= limit || !hasMore) return all;
  }
}
