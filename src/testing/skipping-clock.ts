/** A real clock whose date can jump forward, so that a test passes a workflow's sleeps and deadlines without waiting. */
import { hasEnded } from "../../machines/workflows/lifecycles.js";
import type { RunSummary } from "../../machines/workflows/records.js";
import type { WorkflowState } from "../../machines/workflows/views.js";
import { type WaitOptions, withDeadline } from "../base/async/deadline.js";
import { sleep } from "../base/async/sleep.js";
import { duration } from "../base/option-checks.js";
import type { Clock, Timer } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import type { Workflows } from "../workflows/api.js";

type Runs = Pick<Workflows, "list" | "get">;

const POLL_MS = 2;
const OPEN = { status: ["running", "paused", "cancelling", "failed", "cancelled"], limit: 10_000 } as const;

/**
 * A clock for tests of workflows. Its timers are real, so executors, PostgreSQL and NATS work as usual and no lease
 * expires. Only its date jumps, and the sleeps, retries and deadlines of workflows follow the date.
 *
 * @example
 * ```ts
 * const clock = new SkippingClock();
 * const shop = createNode({ path: "shop", transport: memoryTransport(), clock, ...hosting(memoryLog()) });
 * await shop.start();
 * const flows = workflows(shop, { pollMs: 10 });
 * const id = await flows.start([{ id: "coolOff", sleep: 86_400_000 }]);
 * await clock.advance(flows, 86_400_000);
 * console.log((await flows.get(id)).status); // completed
 * ```
 */
export class SkippingClock implements Clock {
  #skippedMs = 0;

  now(): number {
    return realClock.now();
  }

  wallNow(): number {
    return realClock.wallNow() + this.#skippedMs;
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    return realClock.setTimeout(callback, delayMs);
  }

  clearTimeout(timer: Timer): void {
    realClock.clearTimeout(timer);
  }

  defer(callback: () => void): void {
    realClock.defer(callback);
  }

  /** Moves the date forward at once, also while steps run. Orchestrators notice it within `pollMs`. @throws InvalidOptionError */
  skip(ms: number): void {
    this.#skippedMs += duration("ms", ms, 0);
  }

  /**
   * Moves the date forward by `ms`, from one timer of a run to the next. Before each jump, and at the end, it waits until
   * every run has ended or is waiting. The real time that this takes passes in addition.
   *
   * @throws InvalidOptionError, WaitTimeoutError, the signal's reason
   */
  async advance(flows: Runs, ms: number, options: WaitOptions = {}): Promise<void> {
    const targetMs = this.#skippedMs + duration("ms", ms, 0);
    const wait = { clock: this, what: "a moment at which no run is at work", why: () => "a step has not ended" };
    await withDeadline(options, wait, async (deadline) => {
      while (!deadline.isOver) {
        const untilDueMs = (await nextDueMs(flows)) - this.wallNow();
        if (untilDueMs <= 0) await sleep(this, POLL_MS);
        else if (this.#skippedMs >= targetMs) return;
        else if (!deadline.isOver) this.#skippedMs = Math.min(targetMs, this.#skippedMs + untilDueMs);
      }
    });
  }
}

/** When the first run needs an orchestrator; 0 if one does now. */
async function nextDueMs(flows: Runs): Promise<number> {
  const runs = await flows.list(OPEN);
  const times = await Promise.all(
    runs.map(async (run) =>
      run.waitsFor.includes("workflow") ? parentDueMs(run, await flows.get(run.id), runs) : run.dueMs,
    ),
  );
  return Math.min(...times.map((dueMs) => dueMs ?? Infinity));
}

/** A parent is waiting while each of its running steps has a child that has not ended, whether or not it has an owner. */
function parentDueMs(listed: RunSummary, state: WorkflowState, runs: readonly RunSummary[]): number | null {
  const steps = Object.values(state.steps);
  const groups = new Set(state.definition.steps.filter(({ map }) => map !== undefined).map(({ id }) => id));
  const running = steps.filter(({ id, status }) => status === "running" && !groups.has(id));
  const children = runs.filter((run) => run.parent === listed.id && !hasEnded(run));
  if (state.version !== listed.version || running.length > children.length) return 0;
  if (listed.isParked === true) return listed.dueMs;
  return listed.owner === null ? 0 : Math.min(...steps.map(({ dueMs }) => dueMs ?? Infinity));
}
