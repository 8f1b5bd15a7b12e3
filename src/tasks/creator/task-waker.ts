/** Wakes a task. A root of 0.5.0 takes the request for a `reschedule`, so the caller repeats it until the attempt is over. */
import { sleep } from "../../base/async/sleep.js";
import { nullIfUnknown, type RemoteBoard } from "../client/task-board.js";

const OLD_ROOT_PAUSE_MS = 250;

export async function wakeTask(board: RemoteBoard, id: string, until?: AbortSignal): Promise<void> {
  const request = { type: "task.reschedule", task: id, delayMs: 0, reason: "woken", isWake: true } as const;
  while (!(await board.insist<"task.rescheduled">(request, until)).isChanged) {
    const found = await board.ask<"task.described">({ type: "task.describe", id }, until).catch(nullIfUnknown);
    const state = found?.task.state;
    if (state === "running") await sleep(board.clock, OLD_ROOT_PAUSE_MS, until);
    else if (state !== "delayed") return;
  }
}
