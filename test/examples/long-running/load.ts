/** Clients that keep a program busy during a fault. */
import { setTimeout as sleep } from "node:timers/promises";
import { vi } from "vitest";
import { PATIENCE_MS } from "../../support/patience.js";

const CLIENTS = 3;
/** Leaves CPU for the other scenarios. */
const PAUSE_MS = 100;

type Work = () => Promise<unknown>;

/** Repeats the work until it succeeds, as a client does while a program starts or recovers. */
export async function untilWorking(work: Work): Promise<void> {
  await vi.waitFor(work, { timeout: PATIENCE_MS, interval: 2 * PAUSE_MS });
}

/** Repeats the work for as long as the fault lasts, and returns its errors. The fault begins with work in flight. */
export async function errorsUnderLoad(work: Work, fault: Work): Promise<readonly unknown[]> {
  const errors: unknown[] = [];
  const over = new AbortController();
  const attempt = (): Promise<unknown> => work().catch((error: unknown) => errors.push(error));
  const firstAttempts = Array.from({ length: CLIENTS }, attempt);
  const clients = firstAttempts.map(async (first) => {
    await first;
    while (!over.signal.aborted) await Promise.all([attempt(), sleep(PAUSE_MS)]);
  });
  try {
    await Promise.race(firstAttempts);
    await fault();
  } finally {
    over.abort();
  }
  await Promise.all(clients);
  return errors;
}

/** A stopping server may close its port and its connections, but must give no wrong answer. */
export function wrongAnswers(errors: readonly unknown[]): readonly unknown[] {
  return errors.filter((error) => error instanceof Error && error.name === "AssertionError");
}
