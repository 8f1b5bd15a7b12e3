/** Waits for a server that is down while the replica starts. */
import { sleep } from "../async/sleep.js";
import { textOf } from "../mishaps.js";
import type { ResolvedAppOptions } from "./options.js";

const RETRY_MS = 500;

/** Repeats `attempt` while it fails by an outage. When the signal aborts, it rejects with the last failure. */
export async function untilReachable<Result>(
  attempt: () => Promise<Result>,
  isOutage: (error: unknown) => boolean,
  { name, logger, clock }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<Result> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await attempt();
    } catch (error) {
      if (!isOutage(error)) throw error;
      if (isFirst) logger.warn({ event: "app.waiting", app: name }, `${name} waits for a server: ${textOf(error)}`);
      await sleep(clock, RETRY_MS, signal);
      if (signal.aborted) throw error;
    }
  }
}
