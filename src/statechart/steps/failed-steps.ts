/**
 * Remembers the steps in which invoked and spawned machines have failed. XState gives a parent only the child's error,
 * so a crash report would otherwise end at the step that no `onError` has taken.
 */
import type { AnyActor, AnyActorRef } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import type { FailedStep, InnerStep } from "./crash-cause.js";
import { isMachine } from "../describe.js";

const CHILD_ERROR = "xstate.error.actor.";
/** A machine that spawns itself fails at every one of thousands of levels. */
const LEVELS_MAX = 5;

export class FailedSteps {
  readonly #byActor = new WeakMap<object, FailedStep>();

  /** An action's error also leaves its step, so the first call for an actor counts. */
  add(actor: AnyActorRef, step: FailedStep): void {
    if (!this.#byActor.has(actor)) this.#byActor.set(actor, step);
  }

  /** Returns the steps of the machines whose error has reached this one, outermost first. */
  below(step: FailedStep): InnerStep[] {
    const steps: InnerStep[] = [];
    for (let inner = this.#causeOf(step); inner !== null; inner = this.#causeOf(inner)) steps.push(inner);
    return steps.slice(-LEVELS_MAX);
  }

  #causeOf({ thrownBy, before, event }: FailedStep): InnerStep | null {
    if (thrownBy !== "actor") return null;
    // A child that was spawned without an id is not listed under the one that it gets.
    const children = Object.values<AnyActorRef | undefined>(before?.children ?? {});
    const child = children.find((each) => CHILD_ERROR + each?.id === event.type);
    const step = child && this.#byActor.get(child);
    return child === undefined || step === undefined ? null : asInnerStep(child, step);
  }
}

/** Null for logic that hides its machine. */
export function asInnerStep(actor: AnyActorRef, step: FailedStep): InnerStep | null {
  const machine = step.before?.machine ?? propertyOf(propertyOf((actor as AnyActor).logic, "root"), "machine");
  return isMachine(machine) ? { ...step, actor, machine } : null;
}
