/** The loads at full speed, which the replicas and their peers share. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Load, Sent } from "../actors/load.js";
import type { JobQueue } from "../peers/job-queues.js";

/** The steps of a workflow run, which do nothing, in a row. */
export const CHAIN = "abcdefghij".split("");

const BATCH = 1_000;
const POLL_MS = 25;

/** What the processes of `startApp` and of DBOS answer. */
export interface RunsWorkflows {
  runWorkflows(load: Load): Promise<Sent>;
}

/** What the processes of `startApp` and of the job queues answer. */
export interface RunsJobs {
  enqueue(count: number): Promise<void>;
  drained(): Promise<void>;
}

export function runsJobs(queue: JobQueue): RunsJobs {
  return {
    enqueue: async (count) => {
      for (let left = count; left > 0; left -= BATCH) await queue.enqueue(Math.min(left, BATCH));
    },
    drained: async () => {
      while (!(await queue.isEmpty())) await sleep(POLL_MS);
    },
  };
}

/** Returns the operations a second of processes that worked at the same time. */
export function totalRate(all: readonly Sent[]): number {
  return (1_000 * all.reduce((sum, { events }) => sum + events, 0)) / Math.max(...all.map(({ ms }) => ms));
}
