/** Runs the coordination machine of one node as an XState actor, and passes its effects to the runtime. */
import { type Actor, createActor, type InspectionEvent, type SnapshotFrom, type Subscription } from "xstate";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  type CoordinationInput,
  coordinationMachine,
} from "../../../../machines/node/coordination.js";
import { surface } from "../../../base/mishaps.js";
import type { Clock, Timer } from "../../../base/time/clock.js";
import type { ResolvedNodeOptions } from "../options/options.js";

export type CoordinationActor = Actor<typeof coordinationMachine>;

type MachineOptions = Omit<CoordinationInput, "hasUplink" | "isAutonomous"> & Pick<ResolvedNodeOptions, "autonomous">;

/** Carries out what the machine emits. */
export interface EffectPort {
  emitted(effect: CoordinationEffect): void;
  /** Whether `stepped` is to be called. It is read before each event that is sent, and after each effect. */
  readonly followsSteps?: boolean;
  /** An event was handled, with all its effects. */
  stepped?(event: CoordinationEvent): void;
}

/** Selects the machine's input from a node's options. The input becomes the context, which inspectors show. */
export function coordinationInput(options: MachineOptions, hasUplink: boolean): CoordinationInput {
  const { thresholds, initTimeoutMs, recoveryTimeoutMs, cleanupTimeoutMs } = options;
  const input = { thresholds, initTimeoutMs, recoveryTimeoutMs, cleanupTimeoutMs, hasUplink };
  return hasUplink && options.autonomous ? { ...input, isAutonomous: true } : input;
}

export class CoordinationRun {
  readonly #actor: CoordinationActor;
  readonly #port: EffectPort;
  readonly #clock: Clock;
  /** Null unless the port follows the steps. With any observer, XState copies each inspection event: 20 in a leaf's life. */
  #inspection: Subscription | null = null;
  #isRunning = false;
  /** Whether the actor has ever had a timer, or could be observed. XState's stop otherwise only sets its status. */
  #needsStop: boolean;
  #isInEffect = false;
  /** The run has stopped, but XState's stop waits for the first reader of `actor`. */
  #isStopDue = false;

  constructor(
    id: string,
    options: MachineOptions & Pick<ResolvedNodeOptions, "clock" | "inspect">,
    hasUplink: boolean,
    port: EffectPort,
  ) {
    const { clock, inspect } = options;
    const input = coordinationInput(options, hasUplink);
    this.#port = port;
    this.#clock = clock;
    this.#needsStop = inspect !== null;
    this.#actor = createActor(coordinationMachine, { id, input, clock: this, ...(inspect !== null && { inspect }) });
    this.#actor.on("*", (effect) => this.#carryOut(effect));
  }

  get actor(): CoordinationActor {
    this.#needsStop = true;
    if (this.#isStopDue) this.#stopActor();
    return this.#actor;
  }

  /** For the machine's state and context. Only the snapshot of `actor` has the right status after a stop. */
  get snapshot(): SnapshotFrom<typeof coordinationMachine> {
    return this.#actor.getSnapshot();
  }

  start(): void {
    this.#actor.start();
    this.#isRunning = true;
  }

  /** Handles an event after those that are being handled. Drops it before the start, where XState would queue it. */
  send(event: CoordinationEvent): void {
    if (!this.#isRunning) return;
    this.#updateInspection();
    this.#actor.send(event);
  }

  /** Postpones XState's stop where nobody can tell, because it costs as much as the step of the shutdown. */
  stop(): void {
    // During a step, XState's stop must drop the events that wait.
    const canWait = this.#isRunning && !this.#needsStop && !this.#isInEffect;
    this.#isRunning = false;
    if (canWait) this.#isStopDue = true;
    else this.#stopActor();
  }

  #stopActor(): void {
    this.#isStopDue = false;
    // XState marks a snapshot as stopped only if the actor has started.
    this.#actor.start();
    this.#actor.stop();
  }

  /**
   * The actor's clock. XState sets a step's timers after that step, also those of states that it has only passed, and then
   * clears these. SYNCHRONIZED has no timer, so a node that gets there in one step, as a leaf does, needs none.
   */
  setTimeout(callback: () => void, delayMs: number): Timer | null {
    if (this.snapshot.value === "SYNCHRONIZED") return null;
    this.#needsStop = true;
    return this.#clock.setTimeout(callback, delayMs);
  }

  clearTimeout(timer: Timer | null): void {
    if (timer !== null) this.#clock.clearTimeout(timer);
  }

  /** An effect that throws must not stop the actor or end the process. */
  #carryOut(effect: CoordinationEffect): void {
    this.#isInEffect = true;
    try {
      this.#port.emitted(effect);
    } catch (error) {
      surface(error);
    }
    this.#isInEffect = false;
    this.#updateInspection();
  }

  #updateInspection(): void {
    if (this.#port.followsSteps === true) {
      this.#inspection ??= this.actor.system.inspect((inspected) => this.#reportStep(inspected));
    } else {
      this.#inspection?.unsubscribe();
      this.#inspection = null;
    }
  }

  #reportStep(inspected: InspectionEvent): void {
    if (!this.#isRunning || inspected.type !== "@xstate.snapshot") return;
    this.#port.stepped?.(inspected.event as CoordinationEvent);
  }
}
