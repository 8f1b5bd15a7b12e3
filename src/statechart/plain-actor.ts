/**
 * Runs a user's machine as an ordinary XState actor whose state is not stored: gives it events, and reports its steps and
 * its crash to `onStep`. Create a `PlainActor`, then call `start`.
 *
 * The machine is the _root_ actor of a `GuardedSystem`. For each event, that calls `beginStep`, and XState then calls `next`
 * or `error`. Steps never nest: an event that comes during a step waits in XState's mailbox.
 *
 * PLA1. An event that `send` rejects has changed nothing (held-step.ts).
 * PLA2. All delays run on the given clock, and none outlives the actor.
 * PLA3. An error of `onStep` crashes the actor, or is logged if that has ended. XState would end the process with it.
 * PLA4. A question that it ignores is refused, and so is each that it has not answered when it ends.
 */
import type { AnyActor, AnyEventObject, AnyMachineSnapshot, Observer } from "xstate";
import { callUser, textOf } from "../base/mishaps.js";
import type { ActorTimers } from "./actor-timers.js";
import type { CrashCause } from "./steps/crash-cause.js";
import { subscribeUnguarded } from "./guards/guarded-listeners.js";
import { GuardedSystem, stopChildren, type SystemOptions, type SystemPort } from "./guards/guarded-system.js";
import { HeldStep, type StepCheck } from "./guards/held-step.js";
import { RootStep } from "./steps/root-step.js";
import type { Sender, StepMarks } from "./steps/step-marks.js";
import { type MachineView, viewOf } from "./view.js";
import { type Reply, replyToOf } from "../tree/protocol/reply.js";
import { surround } from "./host.js";
import { OwedReplies } from "./owed-replies.js";
import { replierOf } from "./replier.js";

export interface PlainActorOptions extends SystemOptions {
  /** Called after each event that the root actor has processed, and when it ends. */
  readonly onStep: (step: PlainStep) => void;
  /** Sends a refusal as the machine of this system would send a reply. */
  readonly refuse: (system: object, refusal: Reply) => void;
}

export interface PlainStep extends StepMarks {
  readonly event: AnyEventObject;
  /** Its context is the machine's own object, which may hold anything. */
  readonly view: MachineView;
  /** What was thrown, if the status is `error`. */
  readonly thrown?: unknown;
  /** The step that has thrown, if the status is `error`. */
  readonly cause?: CrashCause;
}

export class PlainActor implements Observer<unknown>, SystemPort {
  /** XState's actor. Use it only to reach its system, as an `InnerRecorder` does. */
  readonly root: AnyActor;
  /** Those of the actor and its descendants. */
  readonly timers: ActorTimers;
  step = new RootStep({ type: "xstate.init" });
  /** From the beginning of a step until its effects have run. */
  isStepping = true;
  /** Null until its first question. */
  owed: OwedReplies | null = null;
  readonly #options: PlainActorOptions;
  readonly #system: GuardedSystem;
  /** A caller's step on its way from `#give` to `beginStep`, because XState passes on only the event. */
  #given: RootStep | null = null;
  /** The snapshot of the last call of `onStep`. */
  #reported: AnyMachineSnapshot | null = null;
  /** The root actor has finished, crashed or stopped, and no more steps are reported. */
  #isOver = false;
  #afterStep: (() => void)[] | null = null;

  constructor(options: PlainActorOptions) {
    this.#options = options;
    this.#system = new GuardedSystem(options, this);
    this.root = this.#system.root;
    this.timers = this.#system.timers;
  }

  get snapshot(): AnyMachineSnapshot {
    return this.root.getSnapshot() as AnyMachineSnapshot;
  }

  start(): void {
    if (this.snapshot.status === "error") this.step.blame("step");
    subscribeUnguarded(this.root, this);
    this.root.start();
  }

  /** Call this when a call of the stopping node has failed, which an invocation may have caught. */
  ignoreResults(): void {
    this.#system.ignoresResults = true;
  }

  stop(): void {
    this.#system.abortCode = "ACTOR_MOVED";
    if (!this.#isOver) this.root.stop();
  }

  // Giving it an event

  /**
   * Processes the event and returns null, or returns why it was rejected: an `EndlessLoopError`, or the result of `check`.
   * Do not call this from one of the machine's own actions.
   */
  send(event: AnyEventObject, check: StepCheck | null, sender: Sender | null = null): Error | null {
    const held = new HeldStep(check, this.#system.needIds());
    this.#give(new RootStep(event, { sender, held }));
    return held.rejection;
  }

  /** Processes the event as XState does, and never rejects it. Returns whether a transition took it. */
  deliver(event: AnyEventObject, sender: Sender | null = null): boolean {
    const step = new RootStep(event, { sender, held: null });
    this.#system.childContexts?.expire();
    this.#give(step);
    return step.isHandled === true;
  }

  #give(step: RootStep): void {
    if (this.#isOver) return;
    const replyTo = replyToOf(step.event);
    if (replyTo !== undefined) {
      this.#needOwed().add(replyTo);
      this.timers.release();
    }
    this.#given = step;
    try {
      this.root.send(step.event);
      if (replyTo !== undefined && step.held?.rejection) this.owed?.delete(replyTo);
    } finally {
      this.#given = null;
      // The step stays as the last one, but a later crash is not its caller's.
      step.sender = null;
      step.held = null;
    }
  }

  #needOwed(): OwedReplies {
    if (this.owed !== null) return this.owed;
    const { system } = this.root;
    const owed = new OwedReplies((refusal) => this.#options.refuse(system, refusal));
    surround(system, { owed });
    return (this.owed = owed);
  }

  beginStep(event: AnyEventObject): RootStep {
    this.step = this.#given ?? new RootStep(event);
    if (this.#given === null) this.step.sender = replierOf(event);
    this.#given = null;
    this.isStepping = true;
    return this.step;
  }

  /** Calls back when the present step has been reported. */
  afterStep(callback: () => void): void {
    (this.#afterStep ??= []).push(callback);
  }

  // Reporting a step. XState calls `next`, `complete` and `error`.

  next(): void {
    try {
      this.#report();
    } catch (thrown) {
      this.crash(thrown, this.causeNow("other")); // PLA3
    }
    this.#endStep();
  }

  #report(): void {
    const { event, sender, held, isOwn, isHandled } = this.step;
    if (this.#isOver || held?.rejection) return;
    const { snapshot } = this;
    const isChange = snapshot !== this.#reported;
    this.#reported = snapshot;
    // An `always` may have read an event that no transition took.
    const isIgnored = !isOwn && isHandled !== true && !isChange;
    if (isIgnored) this.owed?.refuseIgnored(event, sender);
    if (snapshot.status !== "active") this.#end(snapshot.status === "done" ? "finished" : "stopped");
    this.#options.onStep({ event, view: viewOf(snapshot), isChange, isIgnored, sender });
  }

  /** A stop comes with no `next`. */
  complete(): void {
    this.next();
  }

  error(thrown: unknown): void {
    const cause = this.#system.withTrail(this.causeNow(this.step.thrownBy ?? "other"));
    stopChildren(this.root);
    this.crash(thrown, cause);
    this.#endStep();
  }

  #endStep(): void {
    const callbacks = this.#afterStep;
    this.isStepping = false;
    this.#afterStep = null;
    if (callbacks !== null) for (const callback of callbacks) this.#contain(callback);
  }

  causeNow(thrownBy: CrashCause["thrownBy"]): CrashCause {
    const { event, sender } = this.step;
    const atMs = Math.floor(this.#options.clock.wallNow());
    return { thrownBy, sender, before: this.#reported, event, atMs, isLate: false };
  }

  /** Ends the actor after an error that XState has caught, a rejected async action, or an endless chain of events. */
  crash(thrown: unknown, cause: CrashCause): void {
    if (this.#isOver) return this.#options.onLateError(thrown);
    const { event, sender } = this.step;
    const view = { ...viewOf(this.snapshot), status: "error", error: textOf(thrown) } as const;
    this.#end("crashed");
    this.#system.abortCode = "ACTOR_MOVED";
    if (this.snapshot.status === "active") this.#system.stopAsFailed(thrown);
    const step = { event, view, isChange: true, isIgnored: false, sender, thrown, cause };
    this.#contain(() => this.#options.onStep(step));
  }

  /** PLA3 */
  #contain(work: () => void): void {
    callUser(work, undefined, (error) => this.#options.onLateError(error));
  }

  #end(how: "finished" | "stopped" | "crashed"): void {
    this.#isOver = true;
    this.timers.close(); // PLA2
    this.owed?.refuseAll(`it has ${how} before it replied`); // PLA4
  }
}
