/**
 * The attempts of one run that are in flight in this process.
 *
 * WD1. They are those that the written run has, while this process is its owner; all others are aborted.
 */
import {
  attemptOf,
  type AttemptOutcome,
  type AttemptRules,
  endAttempt,
  timeOutNow,
} from "../../../machines/workflows/attempts.js";
import type { StepDefinition } from "../../../machines/workflows/definition.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import { sleep } from "../../base/async/sleep.js";
import { isManual } from "../../base/time/manual-clock.js";
import type { Endpoint } from "../../node-api/node.js";
import { replicaContextOf } from "../../node-api/replica-context.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { toStepError } from "../definition/step-error.js";
import { Attempt, type AttemptPort } from "../execution/attempt.js";
import type { AbortReason } from "../execution/executor.js";
import type { RunningExecutors } from "../execution/running-executors.js";
import { pauseAfterMs, wallMs } from "../execution/waiting.js";
import { type RecallsPort, RunRecalls } from "./run-recalls.js";
import type { Operation, RunWriter } from "./run-writer.js";
import { mustYield, yielded } from "../../base/time/yielding.js";

export interface AttemptsPort extends RecallsPort {
  readonly node: Endpoint;
  readonly rules: AttemptRules;
  readonly valueBytesMax: number;
  /** `draining`: nothing begins any more. `leaving`: what has not ended is given up. */
  readonly phase: "running" | "draining" | "leaving";
  readonly running: RunningExecutors;
  perform(attempt: Attempt, step: Step): Promise<AttemptOutcome>;
  /** When the task or child workflow of an attempt ended; null if it has not. */
  endedMs(attempt: Attempt, step: Step): Promise<number | null>;
}

export interface AttemptsOwner {
  readonly writer: RunWriter;
  readonly isOwned: boolean;
  /** Asks for a call of `flushProgress` soon. */
  progressed(): void;
  /** An executor that had timed out or was cancelled has ended, or is abandoned. */
  graceEnded(): void;
}

const STOPS = "its orchestrator stops";

const HALTED_IN_WAIT = "it was paused or cancelled before its executor started";

export class RunAttempts {
  /** By step id. */
  readonly byStep = new Map<string, Attempt>();
  readonly recalls: RunRecalls;
  readonly #port: AttemptsPort;
  readonly #owner: AttemptsOwner;
  readonly #attemptPort: AttemptPort;
  readonly #progress = new Map<Attempt, unknown>();
  #inGrace = 0;

  constructor(port: AttemptsPort, owner: AttemptsOwner) {
    const { node, state, valueBytesMax } = port;
    this.#port = port;
    this.#owner = owner;
    this.recalls = new RunRecalls(port, owner.writer);
    const progressed = (attempt: Attempt, value: unknown): void => {
      this.#progress.set(attempt, value);
      owner.progressed();
    };
    this.#attemptPort = { node, state, valueBytesMax, progressed, waitChanged: () => owner.writer.wake() };
  }

  /** Whether an executor that has timed out or was cancelled still runs, and keeps the run's slot. */
  get isInGrace(): boolean {
    return this.#inGrace > 0;
  }

  /** The steps whose tasks lack a worker. Null if any other attempt is at work, except on a child workflow. */
  get stepsLackingWorker(): readonly StepDefinition[] | null {
    if (this.isInGrace) return null;
    let steps: StepDefinition[] | null = null;
    for (const { lacksWorker, assignment } of this.byStep.values()) {
      if (assignment.step.workflow !== undefined) continue;
      if (!lacksWorker) return null;
      steps ??= [];
      steps.push(assignment.step);
    }
    return steps;
  }

  /** Starts, halts or aborts the attempt of a step, as its written record says (WD1). */
  match(run: Run, id: string): void {
    const present = this.byStep.get(id);
    const step = run.steps.byId.get(id);
    if (present === undefined || attemptOf(run, id, present.assignment.token) === null) {
      if (present !== undefined) this.#dismiss(present, run);
      if (step?.isAtWork === true) void this.#perform(new Attempt(this.#attemptPort, run, step), step);
    }
    this.byStep.get(id)?.steer(step?.record.isCancelling === true, step?.isPaused === true || run.status === "paused");
  }

  abortAll(run: Run | null): void {
    for (const attempt of this.byStep.values()) this.#dismiss(attempt, run);
    this.#progress.clear();
    this.recalls.stop();
  }

  /** Aborts the attempts that end with this process, so that no failure which its stop causes can count. */
  interrupt(run: Run): void {
    for (const [id, attempt] of this.byStep)
      if (run.steps.byId.get(id)?.isDetached === false) this.#abort(attempt, "stop", STOPS);
  }

  flushProgress(): void {
    for (const [attempt, progress] of this.#progress)
      this.#owner.writer.submit({ apply: onAttempt(attempt, (run, step) => run.amend(step, { progress })) });
    this.#progress.clear();
  }

  /** Keeps a wall clock that was set back from delaying the timeouts of the attempts in this process. */
  restoreTimeouts(): void {
    for (const attempt of this.byStep.values()) {
      const restore = (run: Run, step: Step): void => {
        const dueMs = attempt.startedMs + (step.definition.timeoutMs ?? Infinity);
        if (dueMs < (step.record.dueMs ?? -Infinity)) run.amend(step, { dueMs });
      };
      this.#owner.writer.submit({ apply: onAttempt(attempt, restore) });
    }
  }

  /** Finds out for each overdue task and child workflow whether it has ended in time. */
  checkOverdue(run: Run): void {
    for (const [id, attempt] of this.byStep) {
      const step = run.steps.byId.get(id);
      if (step?.isDetached === true && step.alarmMs <= run.nowMs) void this.#isInTime(attempt, step);
    }
  }

  #dismiss(attempt: Attempt, run: Run | null): void {
    const { stepId } = attempt.assignment;
    this.byStep.delete(stepId);
    if (attempt.isOver) return;
    if (attempt.creation !== null) this.recalls.afterCreation(attempt.id, attempt.creation);
    const step = run?.steps.byId.get(stepId);
    const record = step?.record;
    const interruptions = record?.interruptions ?? 0;
    if (step?.isDetached === false && interruptions > attempt.interruptions)
      this.#owner.writer.submit(takeBackInterruption(attempt, interruptions));
    const reason = abortReasonOf(attempt, step, this.#port.phase === "leaving");
    if (reason === "stop") this.#abort(attempt, reason, STOPS);
    else if (reason === "takeover" || record === undefined)
      this.#abort(attempt, reason, "its run has left this orchestrator");
    else this.#abort(attempt, reason, record.error?.message ?? `the step is ${record.status}`);
  }

  #abort(attempt: Attempt, reason: AbortReason, why: string): void {
    if (attempt.isOver) return;
    attempt.abort(reason, why);
    const keepsSlot =
      reason === "timeout" || (reason === "cancelled" && attempt.assignment.step.timeoutMs !== undefined);
    if (!keepsSlot) return this.#port.running.aborted(attempt.assignment, reason);
    this.#inGrace += 1;
    this.#port.running.aborted(attempt.assignment, reason, () => {
      this.#inGrace -= 1;
      this.#owner.graceEnded();
    });
  }

  async #perform(attempt: Attempt, step: Step): Promise<void> {
    this.byStep.set(step.id, attempt);
    const wait = step.vertex.kind === "local" ? this.#waitBeforeExecutor(attempt) : null;
    if (wait !== null) {
      await wait;
      if (attempt.isOver) return;
      if (attempt.isHalted)
        return this.#end(attempt, { status: "unrunnable", reason: HALTED_IN_WAIT, isWithdrawn: true });
    }
    const unlimit = this.#limitRealTime(attempt);
    const outcome = await this.#port.perform(attempt, step);
    unlimit?.();
    // The step's next attempt may wait for this executor.
    if (attempt.isOver && step.vertex.kind === "local" && this.#owner.isOwned) this.#owner.writer.wake();
    const isOverdue = step.isDetached && !attempt.isOver && attempt.alarmMs <= wallMs(this.#port.clock);
    if ((isOverdue && !(await this.#isInTime(attempt, step))) || attempt.isOver) return;
    this.#end(attempt, outcome);
  }

  /** Waits for the replica's start, or for a later event-loop iteration. Returns null if the executor can start now. */
  #waitBeforeExecutor(attempt: Attempt): Promise<unknown> | null {
    const { node, clock } = this.#port;
    const gate = replicaContextOf(coreOf(node))?.life.handlers;
    if (gate?.isOpen === false) return attempt.waitAt(gate);
    return mustYield(clock) ? yielded("step", attempt.alarmMs - wallMs(clock)) : null;
  }

  #end(attempt: Attempt, outcome: AttemptOutcome): void {
    attempt.isOver = true;
    this.#owner.writer.submit(this.#ending(attempt, outcome));
  }

  /** A step's alarm follows the date, which a manual clock may never reach. Returns the function that ends the limit. */
  #limitRealTime(attempt: Attempt): (() => void) | undefined {
    const { clock, rules } = this.#port;
    if (!isManual(clock) || attempt.alarmMs === Infinity) return undefined;
    const expire = (): void => {
      if (attempt.isOver || attempt.alarmMs <= wallMs(clock)) return;
      this.#owner.writer.submit({ apply: onAttempt(attempt, (run, step) => timeOutNow(run, step, rules)) });
    };
    const timer = clock.setLimit(expire, attempt.alarmMs - wallMs(clock));
    const unlimit = (): void => clock.clearTimeout(timer);
    attempt.signal.addEventListener("abort", unlimit);
    return unlimit;
  }

  #ending(attempt: Attempt, outcome: AttemptOutcome): Operation {
    const isWithdrawn = outcome.status === "unrunnable" && outcome.isWithdrawn === true;
    const end = (run: Run, step: Step): void => {
      // A node that stops aborts its executors.
      if (isWithdrawn && step.vertex.kind === "node") run.noteUnknownOutcome(step);
      if (isWithdrawn && step.record.isCancelling !== true) run.move(step, "step.returned");
      else endAttempt(run, step, outcome, this.#port.rules);
    };
    return {
      apply: onAttempt(attempt, end),
      writes: outcome.status === "completed" ? attempt.writes : [],
      instead: (error) =>
        this.#ending(attempt, {
          status: "failed",
          error: toStepError(error),
          hasUnknownOutcome: outcome.status === "completed",
        }),
    };
  }

  #isInTime(attempt: Attempt, step: Step): Promise<boolean> {
    return (attempt.inTime ??= this.#askEnd(attempt, step).then((endedMs) => {
      attempt.isLate = endedMs === null || endedMs > attempt.alarmMs;
      if (attempt.isLate && !attempt.isOver) this.#owner.writer.wake();
      return !attempt.isLate;
    }));
  }

  async #askEnd(attempt: Attempt, step: Step): Promise<number | null> {
    await attempt.creation?.catch(() => {});
    for (let failures = 1; !attempt.isOver; failures += 1) {
      try {
        return await this.#port.endedMs(attempt, step);
      } catch (error) {
        this.#port.complain(error);
        await sleep(this.#port.clock, pauseAfterMs(failures), attempt.signal);
      }
    }
    return null;
  }
}

/** Tells from the step's written record why the attempt no longer counts. */
function abortReasonOf(
  { assignment, interruptions }: Attempt,
  step: Step | undefined,
  isLeaving: boolean,
): AbortReason {
  if (step === undefined) return isLeaving ? "stop" : "cancelled";
  const { status, error, failures = 0 } = step.record;
  const hasFailed = status === "failed" || failures >= assignment.attempt;
  if (hasFailed && error?.code === "TIMED_OUT") return "timeout";
  if (status === "cancelled") return "cancelled";
  if (isLeaving) return "stop";
  const isTaken = (step.record.interruptions ?? 0) > interruptions || status === "running";
  return isTaken ? "takeover" : "cancelled";
}

/** Another process took this one for dead. It was only cut off or stalled, so the step has crashed nothing. */
function takeBackInterruption({ assignment, summary }: Attempt, counted: number): Operation {
  const apply = (run: Run): boolean => {
    const step = run.summary.createdMs === summary.createdMs ? run.steps.byId.get(assignment.stepId) : undefined;
    if (step?.record.interruptions !== counted || step.record.endedMs !== undefined) return false;
    run.amend(step, { interruptions: counted - 1 });
    return true;
  };
  return { apply };
}

/** Decides only while the attempt counts. */
function onAttempt({ assignment, summary }: Attempt, decide: (run: Run, step: Step) => void): Operation["apply"] {
  return (run) => {
    const step =
      run.summary.createdMs === summary.createdMs ? attemptOf(run, assignment.stepId, assignment.token) : null;
    if (step !== null) decide(run, step);
    return step !== null;
  };
}
