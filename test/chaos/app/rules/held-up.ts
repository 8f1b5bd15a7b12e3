/** Finds the times for which the warning `tasks.heldUp` names a bound of the queue that can hold a certain task up. */
import type { Span } from "../calm.js";
import type { History } from "../history.js";
import type { TaskSpec } from "../records.js";

/** The root looks for bounds once a second, and repeats the warning after a minute if a bound still holds tasks up. */
const WARNING = { delayMs: 1_000, repeatMs: 60_000 };

type Waiting = Pick<TaskSpec, "taskType" | "limitKey">;

export function heldUpSpans(history: History, task: Waiting): Span[] {
  return history
    .of("logged")
    .filter(({ event, message }) => event === "tasks.heldUp" && concerns(history, message, task))
    .map(({ atMs }): Span => [atMs - WARNING.delayMs, atMs + WARNING.repeatMs]);
}

/** `keysMax` holds up only tasks with a key. `tasksMax` holds up one type, and the tasks that share a key with it. */
function concerns({ tasks }: History, message: string, { taskType, limitKey }: Waiting): boolean {
  if (/\bkeysMax\b/.test(message)) return limitKey !== undefined;
  const type = /\bthe type (\w+)/.exec(message)?.[1];
  if (type === taskType) return true;
  return limitKey !== undefined && tasks.some((each) => each.limitKey === limitKey && each.taskType === type);
}
