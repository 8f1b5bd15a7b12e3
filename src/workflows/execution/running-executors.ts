/**
 * The executors that run in this process. An executor that ignores its signal outlives its attempt, and the next attempt
 * of that step must not start beside it. Ask `holdsBack` before a start, run each executor through `track`, and call
 * `aborted` when its signal aborts.
 */
import { graceMsOf } from "../../../machines/state/grace-period.js";
import type { RunSummary } from "../../../machines/workflows/records.js";
import { followAborted } from "../../tree/node/core/aborted-handlers.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { intervalNow, isManual, pollAt, runAsWork } from "../../base/time/manual-clock.js";
import type { AbortReason, Assignment, Surroundings } from "./executor.js";

export type AttemptName = Pick<Assignment, "runId" | "stepId" | "attempt" | "idempotencyKey">;

interface Running {
  readonly assignment: Assignment;
  readonly actor: RunSummary["actor"];
  readonly startedMs: number;
  /** Set once its signal has aborted. */
  onEnd?: () => void;
  /** When it first held back another attempt, or its timeout if that came earlier. */
  heldSinceMs?: number;
}

export class RunningExecutors {
  readonly #node: Endpoint;
  readonly #byStep = new Map<string, Running>();
  readonly #byAttempt = new Map<Assignment, Running>();

  constructor(node: Endpoint) {
    this.#node = node;
  }

  async track<Result>(
    assignment: Assignment,
    attempt: Pick<Surroundings, "signal">,
    execute: () => Promise<Result>,
    actor?: RunSummary["actor"],
  ): Promise<Result> {
    const { clock } = this.#node;
    const running: Running = { assignment, actor, startedMs: intervalNow(clock) };
    this.#byStep.set(keyOf(assignment), running);
    this.#byAttempt.set(assignment, running);
    try {
      if (!isManual(clock)) return await execute();
      const name = `the executor of step ${assignment.stepId} of run ${assignment.runId}`;
      return await runAsWork(clock, name, execute, attempt.signal);
    } finally {
      this.#forget(running);
      running.onEnd?.();
    }
  }

  /** Calls `released` when the executor has ended or is abandoned, or at once if it does not run here. */
  aborted(assignment: Assignment, reason: AbortReason, released?: () => void): void {
    const running = this.#byAttempt.get(assignment);
    if (running === undefined || running.onEnd !== undefined) return released?.();
    const { runId, stepId, step } = assignment;
    const ranMs = intervalNow(this.#node.clock) - running.startedMs;
    running.onEnd = followAborted(this.#node, {
      kind: "step",
      name: step.type ?? step.id,
      id: `${runId}/${stepId}`,
      actor: running.actor,
      graceMs: graceLeftMs(step, ranMs, reason),
      release: () => {
        this.#forget(running);
        released?.();
      },
    });
  }

  /** Returns whether `next` must wait for an earlier executor of its step. One that seems to hang is given up. */
  holdsBack(next: AttemptName): boolean {
    const key = keyOf(next);
    const running = this.#byStep.get(key);
    if (running === undefined) return false;
    const { clock } = this.#node;
    const nowMs = intervalNow(clock);
    running.heldSinceMs ??= Math.min(nowMs, running.startedMs + (running.assignment.step.timeoutMs ?? Infinity));
    const untilMs = running.heldSinceMs + waitMaxMs(running.assignment, next);
    if (nowMs < untilMs) {
      pollAt(clock, untilMs);
      return true;
    }
    this.#byStep.delete(key);
    const { runId, stepId } = next;
    const { actor } = running;
    coreOf(this.#node)?.log?.warn(
      { event: "step.overlapped", path: this.#node.path, runId, stepId, ...(actor && { actor }) },
      `an executor of step ${stepId} of run ${runId} ignores its signal and has not ended; the next attempt starts beside it`,
    );
    return false;
  }

  #forget(running: Running): void {
    const key = keyOf(running.assignment);
    this.#byAttempt.delete(running.assignment);
    if (this.#byStep.get(key) === running) this.#byStep.delete(key);
    if (running.heldSinceMs !== undefined) pollAt(this.#node.clock);
  }
}

/** An executor that was aborted for another reason first gets the rest of its timeout. */
function graceLeftMs(step: Assignment["step"], ranMs: number, reason: AbortReason): number {
  if (reason === "timeout") return graceMsOf(step.timeoutMs ?? ranMs);
  const timeoutMs = step.timeoutMs ?? step.totalTimeoutMs;
  return timeoutMs === undefined ? Infinity : Math.max(0, timeoutMs - ranMs) + graceMsOf(timeoutMs);
}

/** An attempt that was only interrupted may take as long as the step allows. */
function waitMaxMs({ step, attempt, idempotencyKey }: Assignment, next: AttemptName): number {
  const wasInterrupted = attempt === next.attempt && idempotencyKey === next.idempotencyKey;
  return graceMsOf(step.timeoutMs ?? (wasInterrupted ? Infinity : 0));
}

function keyOf({ runId, stepId }: AttemptName): string {
  return `${runId.length}:${runId}${stepId}`;
}
