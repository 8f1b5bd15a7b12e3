/**
 * Chooses among waiting tasks by priority and age (TK15).
 *
 * Waiting lifts a task above those with a higher priority, but then the two take turns. `overtaken` has the tasks that
 * have let such a task go first, and so are next. The mark is on the task, so it holds for any worker, key and limit.
 */
import type { Board } from "../board.js";

export interface Candidate {
  readonly task: string;
  readonly priority: number;
  /** Lower is more urgent. */
  readonly rank: number;
  /** The tasks with a higher priority that this one goes before. */
  readonly overtakes?: readonly string[];
}

/** All tasks age alike: one that is older by `ageingMs` is as urgent as one whose priority is greater by 1. */
export function candidateOf(board: Board, task: string, priority: number): Candidate {
  return { task, priority, rank: board.past(board.stand(task).dueMs) - priority * board.limits.ageingMs };
}

/** Returns null without candidates. Call `markOvertaken` once the chosen task is taken. */
export function mostUrgent<Each extends Candidate>(board: Board, candidates: readonly Each[]): Each | null {
  let first: Each | null = null;
  for (const each of candidates) if (first === null || each.rank < first.rank) first = each;
  if (first === null || candidates.length === 1) return first;
  const { priority, overtakes = [] } = first;
  const higher = candidates.filter((each) => each.priority > priority);
  const rival = mostUrgent(board, higher);
  if (rival === null) return first;
  if (board.overtaken.get(rival.task) !== undefined) return rival;
  return { ...first, overtakes: [...overtakes, rival.task] };
}

export function markOvertaken(board: Board, { overtakes }: Candidate): void {
  if (overtakes !== undefined) for (const task of overtakes) board.overtaken.set(task, true);
}
