/**
 * Decides which due tasks are in memory (BKL4). The scheduler alone decides whose turn it is, and the backlog only pages.
 *
 * A due task waits in a line: for a worker of its group, or at a limit. Each line has a window, which its fair keys share
 * equally, and a task enters memory while its key has less than its share. What other keys hold takes nothing from it.
 *
 * One bound limits the tasks in all lines for workers, and likewise those at all limits. A window is at most a quarter of
 * what that bound leaves free, so windows shrink before memory runs out. Tasks that cannot start get half the bound.
 * Tasks that can start keep a tenth of a window beyond it, up to half of `tasksMax`: an urgent line must not run empty.
 */
import { isKeyed, usedAt } from "../limits/admission.js";
import type { Board } from "../board.js";
import { isAnyAble } from "../crew.js";
import { countAt, countInLine, type Gate, gateOf } from "../limits/limit-lines.js";
import { hasRoomFor, unfinishedOf } from "../limits/reserve.js";
import { limitsOf, type Task } from "../rows.js";
import { type DueState, shareNameOf, type Window } from "./window.js";

const BOUND_WINDOWS = 8;
const FREE_PART = 1 / 4;
const SMALLEST_WINDOW_PART = 1 / 10;

/** A line as one fair key sees it. */
export interface Line {
  readonly state: DueState;
  /** The weight of the key's own tasks. */
  readonly own: number;
  /** How many other keys have tasks there. */
  readonly others: number;
  /** What counts against the bound, in all lines of this state. */
  readonly total: number;
}

/** A task that asks for memory, or that stands for its lane. */
export interface Candidate {
  readonly task: Task;
  readonly group: string;
  readonly weight: number;
}

/** The limit at which further tasks wait once `free` more have passed. Null is the pause of their type. */
export interface Bottleneck {
  readonly gate: Gate | null;
  readonly free: number;
}

export function windowOf(board: Board): Window {
  if (board.window === null) throw new TypeError("this root has no backlog");
  return board.window;
}

/** Returns the weight that the candidate's key may have in a line. `joining` further keys are about to enter the line. */
export function shareOf(board: Board, { task, weight }: Candidate, line: Line, joining = 0): number {
  const { windowSize } = windowOf(board).limits;
  const isRunnable = !board.isPaused(task.type) && isAnyAble(board, task, null);
  const canStart = isRunnable && line.state === "waiting";
  const isFull = canStart ? isMemoryFullFor(board, task.type) : !hasRoomFor(board, task.type);
  const outerBound = isFull ? 0 : board.limits.tasksMax / 2;
  const bound = Math.min(BOUND_WINDOWS * windowSize, outerBound);
  const used = line.total - Math.min(line.own, windowSize);
  const free = bound - used;
  const usable = canStart ? free : free - bound / 2;
  const smallest = canStart ? Math.min(windowSize * SMALLEST_WINDOW_PART, (outerBound - used) * FREE_PART) : 0;
  const size = Math.max(smallest, Math.min(windowSize, usable * FREE_PART));
  const share = Math.floor(size / (1 + line.others + joining));
  // A key needs one task in memory to get its turn. A line that can move always has one: the rest may wait for it.
  const getsOne = line.others * weight < (isRunnable ? Math.max(1, free) : usable);
  return Math.max(share, getsOne ? 1 : 0);
}

/**
 * Whether a task whose lane has no rows stays in memory. It needs room in each line that it will wait in. While its type
 * has rows, it gets only the first half of a share, because the feeder refills a share from there. Likewise a new key
 * gets only the first half of the places for keys, or new keys would take each place before the feeder's next round.
 */
export function hasRoom(board: Board, candidate: Candidate, typeHasRows: boolean): boolean {
  const fits = (line: Line): boolean => {
    if (!typeHasRows) return line.own < shareOf(board, candidate, line);
    const others = line.own === 0 ? 2 * line.others : line.others;
    return line.own < shareOf(board, candidate, { ...line, others }) / 2;
  };
  const forWorker = workerLineOf(board, candidate);
  const bottleneck = bottleneckOf(board, candidate.task);
  if (bottleneck === null || bottleneck.free > 0) return fits(forWorker);
  return (forWorker.own === 0 || fits(forWorker)) && fits(limitLineOf(board, candidate, bottleneck));
}

export function workerLineOf(board: Board, candidate: Candidate): Line {
  return groupLineOf(board, candidate, "waiting");
}

export function limitLineOf(board: Board, candidate: Candidate, { gate }: Bottleneck): Line {
  const atAllLimits = groupLineOf(board, candidate, "limited");
  if (gate === null) return atAllLimits;
  const { own, others } = countInLine(board, candidate.task, gate);
  // The limit's own counts include other groups, and tasks that never leave memory.
  return {
    ...atAllLimits,
    own: Math.min(own * candidate.weight, atAllLimits.own),
    others: Math.min(others, atAllLimits.others),
  };
}

function groupLineOf(board: Board, { task, group }: Candidate, state: DueState): Line {
  const window = windowOf(board);
  const own = window.held(state, shareNameOf(group, task.fairKey));
  return { state, own, others: window.keys(state, group) - (own > 0 ? 1 : 0), total: window.total(state) };
}

/** Returns null for a task without limits. */
export function bottleneckOf(board: Board, task: Task): Bottleneck | null {
  if (!isKeyed(task)) return null;
  if (board.isPaused(task.type)) return { gate: null, free: 0 };
  let tightest: Bottleneck | null = null;
  for (const limit of limitsOf(task)) {
    const gate = gateOf(limit);
    const free = limit.max - usedAt(board, gate);
    if (free <= 0 || countAt(board, gate) > 0) return { gate, free: 0 };
    if (tightest === null || free < tightest.free) tightest = { gate, free };
  }
  return tightest;
}

/** Whether a task of this type that is not due may wait at the root. */
export function hasRoomForDelayed(board: Board, type: string): boolean {
  const window = windowOf(board);
  return window.delayed(type) < window.limits.windowSize && hasRoomFor(board, type);
}

/** Whether `tasksMax` keeps a type's tasks in the backlog until they can start. */
export function isMemoryFullFor(board: Board, type: string): boolean {
  const { tasksMax, reserveMax } = board.limits;
  // Due tasks may use half of the reserve, even if tasks of their own type have filled the root.
  return unfinishedOf(board) >= tasksMax + reserveMax / 2 && !hasRoomFor(board, type);
}

export function describeFullMemory({ limits: { tasksMax } }: Board, type: string): string {
  return `the tasks in memory have reached tasksMax (${tasksMax}) and leave little room for the type ${type}`;
}
