/** Adds the tasks in the backlog and the evicted ones to what the root tells of its own. */
import { Board } from "../board.js";
import type { TaskDescription, TasksStats, TaskSummary } from "../reading/descriptions.js";
import { describeTask } from "../reading/explaining.js";
import { awaitedLink } from "../links/outages.js";
import { countQueues, firstOfEachGroup, listQueues } from "../reading/lists.js";
import { ownerOf } from "../owners.js";
import { findObstacle } from "../reading/obstacles.js";
import type { RequestOf, TaskAnswer } from "../requests.js";
import { type TaskRow, toStand, toTask } from "../rows.js";
import { type LaneRead, NO_CREATOR, type StoredRow } from "./contract.js";
import { allLanes, blockingLimitOf, countIn, type Lane, laneAt, matchingLanes, sampleOf, stateOf } from "./lanes.js";
import { dueMsOf } from "./outbox.js";
import { addRow } from "./retries.js";
import { describeFullMemory, isMemoryFullFor } from "./room.js";
import { groupOf } from "./window.js";

const HEADS_MAX = 200;

/** A row that cannot be read is shown with what its lane knows, until its turn makes it a dead letter. */
export function taskRowOf(board: Board, { lane: number, task }: StoredRow): TaskRow {
  const lane = laneAt(board, number);
  return task ?? [lane?.type ?? "", lane?.terms ?? null, null, NO_CREATOR, lane?.sinceMs ?? 0, null];
}

export function summaryOfRow(board: Board, stored: StoredRow): TaskSummary {
  const row = taskRowOf(board, stored);
  const task = toTask(stored.id, row);
  const lane = laneAt(board, stored.lane);
  const state = lane === undefined ? "waiting" : stateOf(board, lane);
  const retried = row[1]?.retried;
  const failed = retried === undefined ? null : toStand(retried.stand);
  const sinceMs = state === "delayed" ? (failed?.sinceMs ?? task.createdMs) : dueMsOf(task);
  const worker = failed?.worker ?? null;
  return { id: task.id, type: task.type, state, sinceMs, worker, ...ownerOf(board, task.id, row) };
}

/** Describes the task on a draft that is thrown away. */
export function describeRow(board: Board, stored: StoredRow): TaskDescription {
  const { id, type, state, sinceMs } = summaryOfRow(board, stored);
  const draft = new Board(board, board.context);
  addRow(draft, id, taskRowOf(board, stored));
  draft.setStand(id, { ...draft.stand(id), state, sinceMs });
  const described = describeTask(draft, id);
  const place = describePlace(board, laneAt(board, stored.lane));
  if (state !== "delayed" && isMemoryFullFor(board, type) && described.obstacle === null && !board.isPaused(type))
    return { ...described, explanation: `${place}: ${describeFullMemory(board, type)}` };
  const awaitsLink = awaitedLink(draft, draft.task(id)) !== undefined;
  const hasReason = state !== "waiting" || awaitsLink || described.obstacle !== null || board.isPaused(type);
  const explanation = hasReason ? `${described.explanation}; ${place}` : `${place}: it waits for its turn`;
  return { ...described, explanation };
}

function describePlace(board: Board, lane: Lane | undefined): string {
  const count = (lane?.count ?? 1) - 1;
  const others = count === 1 ? "1 other task" : `${count} other tasks`;
  if (lane?.sort !== "overflow")
    return count === 0 ? "it is in the backlog" : `it is in the backlog, with ${others} like it`;
  if (count === 0) return "it is in the backlog because its type has more keys than keysMax";
  const key = blockingLimitOf(board, lane);
  const first = key === undefined ? "" : `, and the first of them waits for the limit ${key}`;
  return `it is in the backlog, in one line with ${others} because its type has more keys than keysMax${first}`;
}

export function statsWithBacklog(board: Board, own: TasksStats, taskType?: string): TasksStats {
  const tasks = { ...own.tasks };
  let { unrunnable, longestWaitMs } = own;
  const isCounted = ({ type }: { readonly type: string }): boolean => taskType === undefined || type === taskType;
  for (const { state, count } of board.loaded?.counts?.filter(isCounted) ?? []) tasks[state] += count;
  const lanes = allLanes(board).filter(isCounted);
  for (const lane of lanes) {
    const state = stateOf(board, lane);
    tasks[state] += lane.count;
    if (state !== "waiting") continue;
    if (findObstacle(board, sampleOf(lane)) !== null) unrunnable += lane.count;
    longestWaitMs = Math.max(longestWaitMs, board.nowMs - board.past(lane.sinceMs));
  }
  return { ...own, tasks, unrunnable, longestWaitMs, backlog: countIn(lanes) };
}

/** A group may have no task at the root, and is then described by a row: by a waiting one, if it has any. */
export function headReadsOf(board: Board): readonly LaneRead[] {
  const firsts = new Map<string, Lane>();
  for (const state of ["waiting", "limited"] as const)
    for (const lane of matchingLanes(board, { state })) {
      const group = groupOf(lane.type, lane.terms);
      if (!firsts.has(group)) firsts.set(group, lane);
    }
  return Array.from(firsts.values(), ({ number, after }) => ({ lane: number, after, limit: 1 })).slice(0, HEADS_MAX);
}

export function queuesWithBacklog(board: Board, request: RequestOf<"queue.list">): TaskAnswer {
  const queues = countQueues(board);
  const byGroup = firstOfEachGroup(queues);
  for (const head of board.loaded?.heads ?? []) {
    const row = taskRowOf(board, head);
    const group = groupOf(row[0], row[1]);
    if (byGroup.has(group)) continue;
    const task = toTask(head.id, row);
    const isUnrunnable = findObstacle(board, task) !== null;
    const awaitsLink = awaitedLink(board, task) !== undefined;
    const describeFirst = (): TaskDescription => describeRow(board, head);
    const queue = { group, waiting: 0, limited: 0, isUnrunnable, awaitsLink, describeFirst };
    queues.push(queue);
    byGroup.set(group, queue);
  }
  for (const lane of allLanes(board)) {
    const [queue, state] = [byGroup.get(groupOf(lane.type, lane.terms)), stateOf(board, lane)];
    if (queue !== undefined && state !== "delayed") queue[state] += lane.count;
  }
  return listQueues(board, request, queues);
}
