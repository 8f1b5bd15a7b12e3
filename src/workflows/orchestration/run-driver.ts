/**
 * One run in this process, for as long as it owns the run or has something to write.
 *
 * WD1. The attempts under way here are those that the written run has, while this process is its owner; all others are aborted.
 * WD2. A run with nothing to do soon has no owner, and takes no memory anywhere.
 */
import { advance } from "../../../machines/workflows/advance.js";
import {
  attemptOf,
  type AttemptOutcome,
  type AttemptRules,
  endAttempt,
  letGo,
  reviveSteps,
  ringAlarms,
  startSteps,
  takeOver,
} from "../../../machines/workflows/attempts.js";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import type { Recall, RunChange } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import type { Endpoint } from "../../node/node.js";
import { Alarm } from "../../time/alarm.js";
import { attemptId } from "../execution/assignment.js";
import { Attempt, type AttemptPort } from "../execution/attempt.js";
import { toStepError } from "../execution/executor.js";
import { pauseAfterMs, wallMs } from "../execution/waiting.js";
import { sleep } from "../../async/sleep.js";
import { type Operation, RunWriter, type WriterListener, type WriterPort } from "./run-writer.js";

export interface DriverPort extends WriterPort {
  readonly node: Endpoint;
  readonly rules: AttemptRules;
  readonly valueBytesMax: number;
  /** `draining`: nothing begins any more. `leaving`: what has not ended is given up. */
  readonly phase: "running" | "draining" | "leaving";
  readonly hasRoom: boolean;
  /** Those that count against `runsMax`. */
  readonly busy: Set<RunDriver>;
  /** Another orchestrator that has this executor. */
  peerWith(type: string): string | undefined;
  perform(attempt: Attempt, step: Step): Promise<AttemptOutcome>;
  recall(kind: Recall["kind"], id: string): Promise<void>;
  runEnded(run: Run): void;
  forget(id: string): void;
}

/** A run that is due within so many milliseconds keeps its owner. */
const SOON_MS = 5_000;
/** Each report that is kept is a version in the history. */
const PROGRESS_MS = 1_000;
const SLEEP_MAX_MS = 60_000;

export class RunDriver implements WriterListener {
  readonly writer: RunWriter;
  /** As it is written. */
  isOwned = false;
  version = 0;
  /** It has steps for which this process has no executor. */
  isStranded = false;
  readonly #id: string;
  readonly #port: DriverPort;
  readonly #attemptPort: AttemptPort;
  readonly #attempts = new Map<string, Attempt>();
  readonly #progress = new Map<Attempt, unknown>();
  /** Of the tasks and child workflows that were given up, by their ids. */
  readonly #creations = new Map<string, Promise<unknown>>();
  #isRecalling = false;
  readonly #alarm: Alarm;

  constructor(id: string, port: DriverPort) {
    const { node, state, valueBytesMax, clock } = port;
    this.#id = id;
    this.#port = port;
    this.writer = new RunWriter(id, port, this);
    this.#attemptPort = {
      node,
      state,
      valueBytesMax,
      progressed: (attempt, value) => this.#progressed(attempt, value),
    };
    this.#alarm = new Alarm({ clock, wake: () => this.#ring() });
  }

  /** Takes the run if it still is `owner`'s, who is gone, or nobody's. */
  adopt(owner: string | null): void {
    const { id, rules, busy } = this.#port;
    busy.add(this);
    this.writer.submit({
      apply: (run) => {
        if (owner !== null && run.owner === owner) takeOver(run, id, rules);
        return true;
      },
    });
  }

  decide(run: Run): void {
    const { id, phase, busy, hasRoom } = this.#port;
    const mayOwn = phase === "running" && (hasRoom || busy.has(this));
    if (run.owner === null && mayOwn && isDueSoon(run)) run.owner = id;
    if (run.owner === id && phase === "running") this.#lead(run);
    else if (run.owner === id) this.#leave(run);
    // Who waits for children, or for an executor, must not hold the room that others need.
    const isBusy = run.owner === id && run.steps.running > (run.steps.waits.get("workflow") ?? 0);
    busy[isBusy ? "add" : "delete"](this);
  }

  written(run: Run | null, change: Pick<RunChange, "steps"> | null): void {
    const wasOwned = this.isOwned;
    this.isOwned = run?.owner === this.#port.id && !this.#port.signal.aborted;
    this.version = run?.summary.version ?? 0;
    if (run !== null && hasEnded(run)) this.#port.runEnded(run);
    if (run === null || !this.isOwned) return this.halt(run);
    for (const { id } of change?.steps ?? []) this.#match(run, id); // WD1
    if (change === null) for (const id of [...this.#attempts.keys(), ...run.steps.byId.keys()]) this.#match(run, id);
    else if (!wasOwned && run.steps.running > this.#attempts.size)
      for (const id of run.steps.byId.keys()) this.#match(run, id);
    this.isStranded = run.steps.stranded.size > 0;
    if (run.recalls.length > 0 && !this.#isRecalling) void this.#recall(run);
    if (this.#port.phase === "running") this.#plan(run);
  }

  rested(): void {
    if (this.isOwned) return;
    this.#port.busy.delete(this);
    this.#port.forget(this.#id);
  }

  /** Nothing of the run goes on here. */
  halt(run: Run | null): void {
    for (const attempt of this.#attempts.values()) this.#dismiss(attempt, run);
    this.#progress.clear();
    this.#alarm.stop();
    this.#port.busy.delete(this);
  }

  #lead(run: Run): void {
    const { rules } = this.#port;
    ringAlarms(run, rules);
    reviveSteps(run, rules);
    advance(run);
    startSteps(run, rules);
    if (!isDueSoon(run)) run.owner = null; // WD2
    else if (run.steps.running === 0 && run.startable === undefined) this.#handOver(run);
  }

  #handOver(run: Run): void {
    for (const { vertex } of run.steps.stranded) run.owner = this.#port.peerWith(vertex.type) ?? run.owner;
  }

  #leave(run: Run): void {
    const isFinishing = (id: string): boolean =>
      run.steps.byId.get(id)?.isAtWork === true && run.steps.byId.get(id)?.isDetached === false;
    if (this.#port.phase === "draining" && [...this.#attempts.keys()].some(isFinishing)) return;
    letGo(run);
    advance(run);
  }

  #plan(run: Run): void {
    const { clock } = this.#port;
    const alarmMs = run.steps.nextAlarmed?.alarmMs;
    if (alarmMs !== undefined) this.#alarm.coverUntil(clock.now() + Math.min(alarmMs - wallMs(clock), SLEEP_MAX_MS));
    if (run.startable !== undefined) this.writer.wake();
  }

  #match(run: Run, id: string): void {
    this.#matchAttempt(run, id);
    if (run.steps.byId.get(id)?.record.isCancelling === true) this.#attempts.get(id)?.cancelGracefully();
  }

  #matchAttempt(run: Run, id: string): void {
    const present = this.#attempts.get(id);
    if (present !== undefined && attemptOf(run, id, present.assignment.token) !== null) return;
    if (present !== undefined) this.#dismiss(present, run);
    const step = run.steps.byId.get(id);
    if (step?.isAtWork === true) void this.#attempt(new Attempt(this.#attemptPort, run, step), step);
  }

  #dismiss(attempt: Attempt, run: Run | null): void {
    const { stepId } = attempt.assignment;
    this.#attempts.delete(stepId);
    if (attempt.isOver) return;
    if (attempt.creation !== null) this.#creations.set(attempt.id, attempt.creation);
    const record = run?.steps.byId.get(stepId)?.record;
    attempt.abort(
      record === undefined || record.status === "running"
        ? "it is not this orchestrator's any more"
        : (record.error?.message ?? `the step is ${record.status}`),
    );
  }

  async #attempt(attempt: Attempt, step: Step): Promise<void> {
    this.#attempts.set(step.id, attempt);
    const outcome = await this.#port.perform(attempt, step);
    if (attempt.isOver) return;
    attempt.isOver = true;
    this.writer.submit(this.#ending(attempt, outcome));
  }

  #ending(attempt: Attempt, outcome: AttemptOutcome): Operation {
    return {
      apply: onAttempt(attempt, (run, step) => endAttempt(run, step, outcome, this.#port.rules)),
      writes: outcome.status === "completed" ? attempt.writes : [],
      instead: (error) => this.#ending(attempt, { status: "failed", error: toStepError(error) }),
    };
  }

  #progressed(attempt: Attempt, value: unknown): void {
    this.#progress.set(attempt, value);
    this.#alarm.coverUntil(this.#port.clock.now() + PROGRESS_MS);
  }

  #ring(): number {
    for (const [attempt, progress] of this.#progress)
      this.writer.submit({ apply: onAttempt(attempt, (run, step) => run.amend(step, { progress })) });
    this.#progress.clear();
    this.writer.wake();
    return Infinity;
  }

  /** They stay written down until they are told. */
  async #recall({ summary, recalls }: Run): Promise<void> {
    const idOf = ({ step, token }: Recall): string => attemptId(summary, step, token);
    const kinds = new Map(recalls.map((recall) => [idOf(recall), recall.kind]));
    this.#isRecalling = true;
    const told = await Promise.all(Array.from(kinds, ([id, kind]) => this.#tell(kind, id)));
    this.#isRecalling = false;
    if (!this.isOwned) return;
    if (told.includes(false)) return this.writer.wake();
    this.writer.submit({
      apply: (run) => {
        run.recalls = run.recalls.filter((recall) => !kinds.has(idOf(recall)));
        run.note({ type: "attempts.recalled" });
        return true;
      },
    });
  }

  async #tell(kind: Recall["kind"], id: string): Promise<boolean> {
    await Promise.allSettled([this.#creations.get(id) ?? Promise.resolve()]);
    this.#creations.delete(id);
    try {
      await this.#port.recall(kind, id);
      return true;
    } catch (error) {
      this.#port.complain(error);
      await sleep(this.#port.clock, pauseAfterMs(Infinity), this.#port.signal);
      return false;
    }
  }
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

function isDueSoon(run: Run): boolean {
  return (run.dueMs ?? Infinity) <= run.nowMs + SOON_MS;
}
