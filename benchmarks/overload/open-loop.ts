/** Offers calls at a fixed rate without waiting for answers, as independent users do. */
import { setTimeout as sleep } from "node:timers/promises";

export interface Service extends AsyncDisposable {
  readonly capacityPerSecond: number;
  /** Null if its work has no deadline, and so waits for as long as it takes. */
  readonly deadlineMs: number | null;
  call(): Promise<unknown>;
}

export interface Phases {
  /** The first part of the peak, in which the queues fill. Its answers do not count. */
  readonly rampMs: number;
  readonly countedMs: number;
  readonly recoveryMaxMs: number;
}

export interface Trial {
  /** Answers within their deadline during the peak, as a share of the capacity. */
  readonly goodput: number;
  /** From the end of the peak to the start of the last call that failed. */
  readonly recoveryMs: number;
  readonly failures: number;
}

const CALM_LOAD = 0.7;
/** A service has recovered when no call has failed for so many deadlines. */
const CLEAN_DEADLINES = 4;

/** Offers `load` times the service's capacity, and then 0.7 times until the service has recovered. */
export async function runTrial(service: Service, load: number, phases: Phases): Promise<Trial> {
  const { capacityPerSecond, deadlineMs } = service;
  const countFromMs = performance.now() + phases.rampMs;
  const peakEndMs = countFromMs + phases.countedMs;
  let answers = 0;
  let failures = 0;
  let lastFailedStartMs = peakEndMs;

  async function call(): Promise<void> {
    const startMs = performance.now();
    const [{ status }] = await Promise.allSettled([service.call()]);
    const endMs = performance.now();
    if (status === "rejected" || endMs - startMs > (deadlineMs ?? Infinity)) {
      failures++;
      lastFailedStartMs = Math.max(lastFailedStartMs, startMs);
    } else if (endMs >= countFromMs && endMs < peakEndMs) answers++;
  }

  await offer(load * capacityPerSecond, call, () => peakEndMs);
  const cleanMs = CLEAN_DEADLINES * (deadlineMs ?? 0);
  const calmEndMs = (): number => Math.min(lastFailedStartMs + cleanMs, peakEndMs + phases.recoveryMaxMs);
  await offer(CALM_LOAD * capacityPerSecond, call, calmEndMs);
  const goodput = answers / ((capacityPerSecond * phases.countedMs) / 1_000);
  return { goodput, recoveryMs: lastFailedStartMs - peakEndMs, failures };
}

async function offer(perSecond: number, call: () => Promise<void>, endMs: () => number): Promise<void> {
  for (let dueMs = performance.now(); dueMs < endMs(); dueMs += 1_000 / perSecond) {
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    void call();
  }
}
