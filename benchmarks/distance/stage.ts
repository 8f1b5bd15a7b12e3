/** The servers that the parts share, and how a time becomes a count of round trips. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Postgres } from "../../test/support/servers/postgres.js";
import type { Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";

export interface Sampling {
  /** Long, so that the processes' own work does not change a count. */
  readonly roundTripMs: number;
  readonly samples: number;
  readonly steadyCalls: number;
}

export interface Stage {
  readonly postgres: Postgres;
  readonly natsUrl: string;
  readonly isSmoke: boolean;
  readonly sampling: Sampling;
}

export type Work = () => Promise<unknown>;

/** Long enough for what follows an operation in the background. */
const PAUSE_ROUND_TRIPS = 5;
const STEADY_INTERVAL_MS = 50;

export async function timeOf(work: Work): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

/** Other traffic can only add to a sample, so the shortest counts. */
export async function shortestMs(work: Work, { samples, roundTripMs }: Sampling): Promise<number> {
  const times: number[] = [];
  while (times.length < samples) {
    await sleep(PAUSE_ROUND_TRIPS * roundTripMs);
    times.push(await timeOf(work));
  }
  return Math.min(...times);
}

/** Returns the median time of 20 calls a second that do not wait for each other. */
export async function steadyMs(work: Work, { steadyCalls }: Sampling): Promise<number> {
  const calls = Array.from({ length: steadyCalls }, (_, n) => sleep(n * STEADY_INTERVAL_MS).then(() => timeOf(work)));
  return median(await Promise.all(calls));
}

export function roundTrips(name: string, tookMs: number, { roundTripMs }: Sampling): Reading {
  return { case: name, unit: "trips", value: Math.round(tookMs / roundTripMs) };
}
