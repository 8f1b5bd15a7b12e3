/** A root whose memory is full takes no new task from a client. What actors, schedules and the inbox have accepted goes on. */
import type { MemoryFacts } from "../../state/memory-facts.js";
import type { Board } from "../board.js";
import { createTask } from "../creation.js";
import { isKnown } from "../late-arrivals.js";
import type { TaskOutcome, TaskWish } from "../requests.js";

/** A repeated creation still finds its task. */
export function createUnlessFull(board: Board, spec: TaskWish): TaskOutcome {
  const { whyFull }: MemoryFacts = board.context.facts;
  if (whyFull === undefined || isKnown(board, spec)) return createTask(board, spec);
  return { refusal: { code: "TOO_MANY_TASKS", message: whyFull, details: {} } };
}
