/**
 * The executors that run in this process. An executor that ignores its signal outlives its attempt, and the next attempt
 * of that step must not start beside it. Ask `holdsBack` before a start, and run each executor through `track`.
 */
import { graceMsOf } from "../../tree/node/core/abandoned-handlers.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../tree/node/node.js";
import { intervalNow, isManual, pollAt, runAsWork } from "../../base/time/manual-clock.js";
import type { Assignment } from "./executor.js";

export type AttemptName = Pick<Assignment, "runId" | "stepId" | "attempt" | "idempotencyKey">;

interface Running {
  readonly assignment: Assignment;
  /** When it first held back another attempt. */
  heldSinceMs?: number;
}

export class RunningExecutors {
  readonly #node: Endpoint;
  readonly #byStep = new Map<string, Running>();

  constructor(node: Endpoint) {
    this.#node = node;
  }

  async track<Result>(assignment: Assignment, execute: () => Promise<Result>): Promise<Result> {
    const key = keyOf(assignment);
    const running: Running = { assignment };
    this.#byStep.set(key, running);
    const { clock } = this.#node;
    try {
      if (!isManual(clock)) return await execute();
      return await runAsWork(clock, `the executor of step ${assignment.stepId} of run ${assignment.runId}`, execute);
    } finally {
      if (this.#byStep.get(key) === running) this.#byStep.delete(key);
      if (running.heldSinceMs !== undefined) pollAt(clock);
    }
  }

  /** Returns whether `next` must wait for an earlier executor of its step. One that seems to hang is given up. */
  holdsBack(next: AttemptName): boolean {
    const key = keyOf(next);
    const running = this.#byStep.get(key);
    if (running === undefined) return false;
    const { clock } = this.#node;
    const nowMs = intervalNow(clock);
    running.heldSinceMs ??= nowMs;
    const untilMs = running.heldSinceMs + waitMaxMs(running.assignment, next);
    if (nowMs < untilMs) {
      pollAt(clock, untilMs);
      return true;
    }
    this.#byStep.delete(key);
    const { runId, stepId } = next;
    coreOf(this.#node)?.log?.warn(
      { event: "step.overlapped", path: this.#node.path, runId, stepId },
      `an executor of step ${stepId} of run ${runId} ignores its signal and has not ended; the next attempt starts beside it`,
    );
    return false;
  }
}

/** An attempt that was only interrupted may take as long as the step allows. */
function waitMaxMs({ step, attempt, idempotencyKey }: Assignment, next: AttemptName): number {
  const wasInterrupted = attempt === next.attempt && idempotencyKey === next.idempotencyKey;
  return graceMsOf(step.timeoutMs ?? (wasInterrupted ? Infinity : 0));
}

function keyOf({ runId, stepId }: AttemptName): string {
  return `${runId.length}:${runId}${stepId}`;
}
