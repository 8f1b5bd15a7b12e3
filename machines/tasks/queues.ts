/**
 * Tasks that wait: those that the same workers can run, and that are as urgent, wait in one queue, so that a hundred thousand are looked
 * through as one. Tasks whose key has as many running as may be wait apart, where they are in nobody's way.
 *
 * `queueIds` leads from what a queue is for to its id, `queues` back; `queue <id>` has its tasks. `open <…>` has the queues to look through for a
 * type, for a type and a label, or for one worker, `avoided <type>` those that wait for
 * another worker than the one that declined their tasks. `permits` counts by key the tasks that run or are next, `limited <key>` has those behind them.
 */
import type { Board, Worker } from "./board.js";
import { type Demand, isAble, isAvoided } from "./crew.js";
import { exactLabel, exactNeed } from "./limits/fitting.js";
import type { TaskLimit } from "./requests.js";
import { NO_NEEDS, type Stand, type Task } from "./rows.js";
import { hasFairLines, joinTurns, leaveTurns, nextTurn, type Turn } from "./limits/turns.js";
import { type Candidate, candidateOf, markOvertaken, mostUrgent } from "./limits/urgency.js";

interface Queue extends Demand {
  readonly priority: number;
  /** Its tasks were claimed before: they were due long ago, and go before others. */
  readonly isAgain: boolean;
  /** Its tasks have fair keys: see `turns.ts`. */
  readonly isFair?: true;
}

export function queueFor(
  { type, needs, cost, worker, priority, fairKey }: Task,
  { avoids, token }: Pick<Stand, "avoids" | "token">,
): Queue {
  const queue = { type, needs, cost, worker, avoids, priority, isAgain: token !== null };
  return fairKey === null ? queue : { ...queue, isFair: true };
}

/** Names have no line breaks. The usual queue is named by its type alone, which need not be put together for each task. */
function textOf({ type, needs, cost, worker, avoids, priority, isAgain, isFair }: Queue): string {
  const needed = needs === NO_NEEDS ? "{}" : JSON.stringify(needs);
  const fair = isFair === true ? " fair" : "";
  if (needed === "{}" && (worker ?? avoids) === null && cost === 1 && priority === 0 && !isAgain && fair === "")
    return type;
  return `${type}\n${needed}\n${worker ?? ""}\n${avoids ?? ""}\n${cost} ${priority} ${isAgain}${fair}`;
}

function tableOf({ type, needs, worker }: Queue): string {
  return worker === null ? `open ${type}\n${exactNeed(needs) ?? ""}` : `open\n${worker}`;
}

/** Its id; undefined if nobody waits in it. */
export function findQueue(board: Board, queue: Queue): string | undefined {
  return board.size("queueIds") === 0 ? undefined : (board.get("queueIds", textOf(queue)) as string | undefined);
}

export function openQueue(board: Board, queue: Queue): string {
  const queueId = String(board.token());
  board.set("queueIds", textOf(queue), queueId);
  board.queues.set(queueId, queue);
  board.set(tableOf(queue), queueId, true);
  if (queue.avoids !== null) board.set(`avoided ${queue.type}`, queueId, queue.avoids);
  return queueId;
}

export function joinQueue(board: Board, { id, fairKey }: Task, queueId: string): void {
  if (fairKey === null) board.tableOf("queue", queueId).set(id, true);
  else joinTurns(board, `queue ${queueId}`, id, fairKey);
}

export function enqueue(board: Board, task: Task, queueId: string): void {
  const { id } = task;
  joinQueue(board, task, queueId);
  const stand = board.stand(id);
  if (stand.state === "waiting") board.setStand(id, { ...stand, queue: queueId });
  else board.move(id, "task.queued", { queue: queueId });
}

export function dequeue(board: Board, id: string, queueId: string): void {
  if (hasFairLines(board)) leaveTurns(board, `queue ${queueId}`, id);
  board.tableOf("queue", queueId).delete(id);
  if (board.tableOf("queue", queueId).size > 0) return;
  const queue = board.queues.get(queueId) as Queue;
  board.delete("queueIds", textOf(queue));
  board.queues.delete(queueId);
  board.delete(tableOf(queue), queueId);
  if (queue.avoids !== null) board.delete(`avoided ${queue.type}`, queueId);
}

/** Workers that let others try tasks of this type. */
export function avoidedFor(board: Board, type: string): readonly string[] {
  return Array.from(board.entries(`avoided ${type}`), ([, worker]) => worker as string);
}

/** Returns the most urgent task that the worker can run in so many slots, or null. The caller must assign it. */
export function nextTask(board: Board, worker: Worker, room: number): string | null {
  const queues = board.queues.size;
  if (queues === 0) return null;
  // With one queue there is nothing to look up or to compare.
  if (queues === 1) return headFor(board, worker, room, board.queues.first() ?? "");
  const heads: Candidate[] = [];
  for (const table of tablesFor(worker)) {
    if (board.size(table) === 0) continue;
    for (const [queueId] of board.entries(table)) {
      const task = headFor(board, worker, room, queueId);
      if (task === null) continue;
      heads.push(candidateOf(board, task, (board.queues.get(queueId) as Queue).priority));
    }
  }
  const next = mostUrgent(board, heads);
  if (next !== null) markOvertaken(board, next);
  return next?.task ?? null;
}

/** As `nextTask`, where tasks have fair keys. Each type offers the task whose turn it is (TK12), and the most urgent wins. */
export function nextFairTask(board: Board, worker: Worker, room: number): Turn | null {
  const linesByType = new Map<string, string[]>();
  for (const table of tablesFor(worker)) {
    for (const [queueId] of board.entries(table)) {
      if (headFor(board, worker, room, queueId) === null) continue;
      const { type } = board.queues.get(queueId) as Queue;
      const lines = linesByType.get(type) ?? [];
      lines.push(`queue ${queueId}`);
      linesByType.set(type, lines);
    }
  }
  const turns = [...linesByType.values()].flatMap((lines) => nextTurn(board, lines) ?? []);
  return mostUrgent(board, turns);
}

/** Returns the queues whose tasks were claimed before, and which the worker can run once it has capacity. */
export function queuesOfClaimedBefore(board: Board, worker: Worker): readonly string[] {
  const queueIds: string[] = [];
  if (board.queues.size === 0) return queueIds;
  for (const table of tablesFor(worker)) {
    for (const [queueId] of board.entries(table)) {
      const { isAgain } = board.queues.get(queueId) as Queue;
      if (isAgain && headFor(board, worker, Infinity, queueId) !== null) queueIds.push(queueId);
    }
  }
  return queueIds;
}

/** The first task of a queue, if the worker is to have it. */
function headFor(board: Board, worker: Worker, room: number, queueId: string): string | null {
  const queue = board.queues.get(queueId) as Queue;
  if (queue.worker !== null && queue.worker !== worker.worker) return null;
  if (board.isPaused(queue.type)) return null; // TK9
  if (queue.cost > room || !isAble(worker, queue) || isAvoided(board, worker.worker, queue)) return null;
  return board.tableOf("queue", queueId).first() ?? null;
}

function tablesFor({ worker, types, capabilities }: Worker): readonly string[] {
  const tables = [`open\n${worker}`];
  for (const type of types) {
    tables.push(`open ${type}\n`);
    for (const label in capabilities) tables.push(`open ${type}\n${exactLabel(label, capabilities[label] ?? "")}`);
  }
  return tables;
}

// Limits by key

/** False if as many run, or are next, as may. */
export function takePermit(board: Board, { key, max }: TaskLimit): boolean {
  const taken = permitsOf(board, key);
  if (taken >= max) return false;
  board.set("permits", key, taken + 1);
  return true;
}

export function givePermitBack(board: Board, key: string): void {
  const taken = permitsOf(board, key) - 1;
  board.set("permits", key, taken === 0 ? undefined : taken);
}

export function permitsOf(board: Board, key: string): number {
  return Number(board.get("permits", key) ?? 0);
}
