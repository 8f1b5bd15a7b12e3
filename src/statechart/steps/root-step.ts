/** What is known about one step of a `PlainActor`'s root actor. XState tells it piece by piece, through several callbacks. */
import type {
  AnyActorScope,
  AnyEventObject,
  AnyMachineSnapshot,
  AnyTransitionDefinition,
  ExecutableActionObject,
} from "xstate";
import { UNTYPED_EVENT } from "../../tree/protocol/machine-events.js";
import { type CrashCause, sendsNoEvent } from "./crash-cause.js";
import { hasEffect } from "../has-effect.js";
import type { HeldStep, Step } from "../guards/held-step.js";
import type { Sender } from "./step-marks.js";

export type ActionArguments = Parameters<NonNullable<ExecutableActionObject["exec"]>>;

export class RootStep {
  readonly event: AnyEventObject;
  /** The event comes from a timer or an actor, and not from a caller. */
  readonly isOwn: boolean;
  sender: Sender | null;
  /** Null for a step that cannot be rejected. */
  held: HeldStep | null;
  /** Whether a transition has taken the event. Null until the first microstep. */
  isHandled: boolean | null = null;
  /** Which code has failed, for the crash report. XState itself reports only what was thrown. */
  thrownBy: CrashCause["thrownBy"] | null = null;

  constructor(event: AnyEventObject, caller?: Pick<RootStep, "sender" | "held">) {
    this.event = event;
    this.isOwn = caller === undefined;
    this.sender = caller?.sender ?? null;
    this.held = caller?.held ?? null;
    // The machine has no step for what was sent, so a replay could not repeat the crash.
    if (event.type === UNTYPED_EVENT) this.blame("other");
  }

  /** Returns the next snapshot, or `before` if the step is rejected. */
  take(before: AnyMachineSnapshot, scope: AnyActorScope, run: Step): ReturnType<Step> {
    try {
      const after = this.held === null ? run(scope) : this.held.take(before, scope, run);
      // XState gives this status for the error of a child that no transition takes.
      if (after.status === "error") this.blame("actor");
      return after;
    } catch (thrown) {
      this.blame("step");
      throw thrown;
    }
  }

  runAction({ type, exec }: ExecutableActionObject, [info, params]: ActionArguments): unknown {
    // XState throws for such a send only later. The fault is the step's, whose function has returned no event.
    if (sendsNoEvent(type, params)) this.blame("step");
    try {
      return exec?.(info, params);
    } catch (thrown) {
      this.blame(type.startsWith("xstate.") ? "other" : "action");
      throw thrown;
    }
  }

  /** Only the first microstep is for the event itself. */
  noteMicrostep(transitions: readonly AnyTransitionDefinition[]): void {
    this.isHandled ??= transitions.some(hasEffect);
  }

  /** An action's error also leaves its step, so the first label counts. */
  blame(thrownBy: CrashCause["thrownBy"]): void {
    this.thrownBy ??= thrownBy;
  }
}
