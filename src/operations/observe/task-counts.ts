/** Counts tasks in the ways that the queue's `stats` does not: by type, by capability, and without those that were given up. */
import type { TaskSummary } from "../../../machines/tasks/reading/descriptions.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { TypeCount } from "../../../machines/tasks/type-counts.js";
import { answerOf } from "../../coordination/client/answers.js";
import { clientOf } from "../../coordination/client/client.js";
import { TASKS } from "../../tasks/client/board-line.js";
import { tasks, unhandledTasks } from "../../tasks/tasks.js";
import { present } from "./params.js";
import type { Source } from "./source.js";

export interface ListFilter {
  readonly state?: TaskState | undefined;
  readonly type?: string | undefined;
  readonly capability?: string | undefined;
  /** Replaces `state` and `capability`. */
  readonly show?: "unhandled" | undefined;
}

export interface Matches {
  readonly items: readonly TaskSummary[];
  /** More tasks may match than were read. */
  readonly isPartial: boolean;
}

/** The root keeps no counts for these filters, so the tasks are listed, up to this many. */
export const LISTED_MAX = 10_000;
/** How long a list is kept for each of its tasks. */
const TASK_KEPT_MS = 1;

/** The newest first, but with `show` the oldest. */
export async function keptMatches({ endpoint, memo }: Source, { show, ...filter }: ListFilter): Promise<Matches> {
  const query = { ...present(filter), order: "newest", limit: LISTED_MAX } as const;
  const listed = await memo.get(
    ["matching tasks", show ?? [filter.state, filter.type, filter.capability]],
    () => (show === undefined ? tasks(endpoint).list(query) : unhandledTasks(endpoint, LISTED_MAX)),
    ({ length }) => length * TASK_KEPT_MS,
  );
  const items = listed.filter(({ type }) => type === (filter.type ?? type));
  return { items, isPartial: listed.length === LISTED_MAX };
}

export async function askTypeCounts({ endpoint, within }: Source, state?: TaskState): Promise<readonly TypeCount[]> {
  const client = clientOf(endpoint);
  const request = { type: "task.stats", byType: { state: state ?? null } };
  const outcome = await client.within(within, (until) => client.ask({ service: TASKS, request }, until));
  return (answerOf(outcome) as { readonly value: readonly TypeCount[] }).value;
}
