/** One attempt at a step, as the run's owner has it under way. */
import { type ChildOrder, childOrderOf } from "../../../machines/workflows/children.js";
import { ancestryBelow } from "../../../machines/workflows/queue-entry.js";
import type { Ancestry, RunSummary } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import { formerChildrenOf } from "../../../machines/workflows/unknown-outcome.js";
import { WrongStateError } from "../../base/errors.js";
import { guardedController } from "../../base/guarded-signal.js";
import type { WorkGate } from "../../node-api/replica-life.js";
import type { Endpoint } from "../../node-api/node.js";
import { intervalNow } from "../../base/time/manual-clock.js";
import type { HandoffMessage } from "../handoff/schema.js";
import type { StateManager, UserWrite } from "../state/state-manager.js";
import { assignmentOf, attemptId, childIdsOf, toHandoff } from "./assignment.js";
import { type AbortReason, type Assignment, attemptIsOver, type Surroundings } from "./executor.js";
import { wallMs } from "./waiting.js";

export interface AttemptPort {
  readonly node: Endpoint;
  readonly state: StateManager;
  readonly valueBytesMax: number;
  progressed(attempt: Attempt, value: unknown): void;
  /** An attempt's `lacksWorker` has changed. */
  waitChanged(): void;
}

export class Attempt implements Surroundings {
  readonly assignment: Assignment;
  /** Of its run, when it began. */
  readonly summary: RunSummary;
  /** What it asks of its child workflow, if it has one. */
  readonly order: ChildOrder;
  /** Of its child workflow, if it has one. */
  readonly ancestry: Ancestry | undefined;
  /** Its child workflow inherits idempotency keys from the first of these runs that exists. */
  readonly formerChildIds: readonly string[] | undefined;
  readonly writes: UserWrite[] = [];
  /** Its child workflow inherits this from its run. */
  readonly allowMissingVariables: boolean;
  /** How often its step had been interrupted when it began. */
  readonly interruptions: number;
  /** It has ended, or was aborted. */
  isOver = false;
  /** Settles when its task or child workflow is there, or will not be: a recall must come after that. */
  creation: Promise<unknown> | null = null;
  /** Its step was cancelled gracefully. */
  isCancelling = false;
  /** Its step was paused or cancelled: if it has not started, it must not. */
  isHalted = false;
  /** Called when it is paused, and when it is cancelled. */
  onHalted: (() => void) | null = null;
  /** Its child workflow has received every order, and only the child's end is left to wait for. */
  isAwaitingChild = false;
  /** Its task has waited for a worker for so long that its run should give way. */
  lacksWorker = false;
  /** For an overdue task or child workflow: whether it had ended by `alarmMs`, and that it had not. */
  inTime: Promise<boolean> | null = null;
  isLate = false;
  /** When its step's record says that it times out, in milliseconds since 1970. */
  readonly alarmMs: number;
  /** Null while it waits for its replica's start. */
  #started: { readonly wallMs: number; readonly monotonicMs: number } | null;
  readonly #port: AttemptPort;
  readonly #child: Step["child"];
  /** Most executors never ask for it, and it costs as much as all the rest. */
  #abort: AbortController | null = null;

  constructor(port: AttemptPort, run: Run, step: Step) {
    this.#port = port;
    this.assignment = assignmentOf(run, step);
    this.summary = run.summary;
    this.allowMissingVariables = run.plan.allowMissingVariables === true;
    this.#started = { wallMs: wallMs(port.node.clock), monotonicMs: intervalNow(port.node.clock) };
    this.interruptions = step.record.interruptions ?? 0;
    this.alarmMs = step.alarmMs;
    this.order = childOrderOf(step);
    this.ancestry = step.vertex.kind === "workflow" ? ancestryBelow(run) : undefined;
    if (step.vertex.kind === "workflow") this.formerChildIds = childIdsOf(run, step.id, formerChildrenOf(step));
    this.#child = step.child;
  }

  /** When it began in this process, in milliseconds since 1970. It moves back with a wall clock that is set back. */
  get startedMs(): number {
    const { clock } = this.#port.node;
    if (this.#started === null) return wallMs(clock);
    return Math.min(this.#started.wallMs, Math.ceil(wallMs(clock) - (intervalNow(clock) - this.#started.monotonicMs)));
  }

  /** Waits for a closed gate. The attempt begins only afterwards, so the wait does not count against its `timeoutMs`. */
  async waitAt(gate: WorkGate): Promise<void> {
    const { clock } = this.#port.node;
    this.#started = null;
    await new Promise<void>((resolve) => gate.onOpen(resolve));
    this.#started = { wallMs: wallMs(clock), monotonicMs: intervalNow(clock) };
  }

  get id(): string {
    return attemptId(this.summary, this.#child.stepId, this.#child.token);
  }

  get valueBytesMax(): number {
    return this.#port.valueBytesMax;
  }

  get handoff(): HandoffMessage {
    return toHandoff(this.assignment, this.summary, this.#port.node.path);
  }

  get signal(): AbortSignal {
    return (this.#abort ??= guardedController(`step ${this.assignment.stepId}`)).signal;
  }

  progress(value: unknown): void {
    if (!this.isOver) this.#port.progressed(this, value);
  }

  setLacksWorker(lacksWorker: boolean): void {
    if (this.isOver || lacksWorker === this.lacksWorker) return;
    this.lacksWorker = lacksWorker;
    this.#port.waitChanged();
  }

  write(write: UserWrite): void {
    this.#port.state.checkWrite(write);
    if (this.isOver)
      throw new WrongStateError(
        `this attempt at step ${this.assignment.stepId} is over and can no longer write; stop when its signal aborts`,
      );
    this.writes.push(write);
  }

  steer(isCancelling: boolean, isPaused: boolean): void {
    const isNews = (isCancelling && !this.isCancelling) || (isPaused && !this.isHalted);
    this.isCancelling = isCancelling;
    this.isHalted = isCancelling || isPaused;
    if (isNews) this.onHalted?.();
  }

  abort(reason: AbortReason, why: string): void {
    if (this.isOver) return;
    this.isOver = true;
    (this.#abort ??= guardedController(`step ${this.assignment.stepId}`)).abort(
      attemptIsOver(this.assignment.stepId, reason, why),
    );
  }
}
