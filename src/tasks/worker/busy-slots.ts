/** Finds the types that a worker handles, runs none of, and has no slot for. It says nothing about why handlers take long. */
import { missingLabel } from "../../../machines/tasks/limits/fitting.js";
import type { WorkerWish } from "../../../machines/tasks/requests.js";
import type { RemoteBoard } from "../client/task-board.js";

export interface BusyWorker {
  readonly wish: WorkerWish;
  /** The types of the tasks that it has prefetched and not started. */
  readonly prefetched: readonly string[];
}

const QUEUES_MAX = 1_000;
const READ_MS = 10_000;

/** `running` has the types of the handlers that fill the worker's slots. */
export async function typesWithoutSlot(
  board: RemoteBoard,
  { wish, prefetched }: BusyWorker,
  running: readonly string[],
): Promise<readonly string[]> {
  const others = wish.types.filter((type) => !running.includes(type));
  if (others.length === 0) return [];
  const request = { type: "queue.list", offset: 0, limit: QUEUES_MAX } as const;
  const reading = board.within({ timeoutMs: READ_MS }, (until) => board.ask<"queue.listed">(request, until));
  // An outage has its own warnings.
  const { items = [] } = (await reading.catch(() => null)) ?? {};
  const ready = items.filter(
    ({ isPaused, isUnrunnable, needs }) =>
      !isPaused && !isUnrunnable && missingLabel(wish.capabilities, needs) === null,
  );
  return others.filter((type) => prefetched.includes(type) || ready.some((queue) => queue.type === type));
}
