/** The loads at full speed, which the replicas and their peers share. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { cpuMicros, type Load, type Sent } from "../actors/load.js";
import type { JobQueue } from "../peers/job-queues.js";

/** The steps of a workflow run, which do nothing, in a row. */
export const CHAIN = "abcdefghij".split("");

export const TUNED_WORKER = { slots: 100, prefetch: 400 };

/** The variant whose workers have no options. */
export const DEFAULT_WORKER = "startApp with default options";

/** The jobs of one measurement for a peer that is called per job, which is many times slower. */
export const PER_JOB_TASKS_MAX = 2_000;

/** The variant of a peer that gets one call for each job. */
export function perJob(variant: string): string {
  return `${variant} per job`;
}

const BATCH = 1_000;
const POLL_MS = 25;

/** What the processes of `startApp` and of DBOS answer. */
export interface RunsWorkflows {
  runWorkflows(load: Load): Promise<Sent>;
}

/** By default a job has a tiny input, and its handler does nothing. */
export interface Job {
  readonly waitMs?: number;
  /** The length of a random text in the input, which PostgreSQL cannot compress. */
  readonly inputBytes?: number;
  /** A peer gets one call for each job, as a replica always does, instead of one for 1,000. */
  readonly isPerJob?: boolean;
}

/** What the processes of `startApp` and of the job queues answer. */
export interface RunsJobs {
  cpuMicros(): Promise<number>;
  readonly enqueue: (count: number, job?: Job) => Promise<void>;
  lastEnded(): Promise<void>;
  drained(): Promise<void>;
}

export function runsJobs(queue: JobQueue): RunsJobs {
  return {
    cpuMicros: async () => cpuMicros(),
    enqueue: async (count, { inputBytes, isPerJob = false, ...job } = {}) => {
      const text = inputBytes === undefined ? {} : { text: randomBytes(0.75 * inputBytes).toString("base64") };
      for (let left = count; left > 0; left -= BATCH) {
        const inputs = Array.from({ length: Math.min(left, BATCH) }, (_, n) => ({ n, ...job, ...text }));
        await (isPerJob && queue.enqueueEach !== undefined ? queue.enqueueEach(inputs) : queue.enqueue(inputs));
      }
    },
    lastEnded: async () => await queue.lastEnded?.(),
    drained: async () => {
      while (!(await queue.isEmpty())) await sleep(POLL_MS);
    },
  };
}

/**
 * Resolves when every completion is stored. A replica's poll lists tasks, which writes and reads the records and would
 * count as their cost. So it begins only after the last task of every process: one may be far ahead of another.
 */
export async function untilDrained(all: readonly RunsJobs[]): Promise<void> {
  await Promise.all(all.map((each) => each.lastEnded()));
  await all[0]?.drained();
}

/** The processes take turns to enqueue one task, at most one in each `pauseMs`. */
export async function enqueueInTurn(all: readonly RunsJobs[], count: number, job: Job, pauseMs: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await Promise.all([all[turn % all.length]?.enqueue(1, job), sleep(pauseMs)]);
}

/** Returns the operations a second of processes that worked at the same time. */
export function totalRate(all: readonly Sent[]): number {
  return (1_000 * all.reduce((sum, { events }) => sum + events, 0)) / Math.max(...all.map(({ ms }) => ms));
}
