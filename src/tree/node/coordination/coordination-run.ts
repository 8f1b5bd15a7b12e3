/** Runs the coordination machine of one node as an XState actor, and passes its effects to the runtime. */
import { type Actor, createActor, type InspectionEvent, type Subscription } from "xstate";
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
  readonly actor: CoordinationActor;
  readonly #port: EffectPort;
  readonly #clock: Clock;
  /** Null unless the port follows the steps. With any observer, XState copies each inspection event: 20 in a leaf's life. */
  #inspection: Subscription | null = null;
  #isRunning = false;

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
    this.actor = createActor(coordinationMachine, { id, input, clock: this, ...(inspect !== null && { inspect }) });
    this.actor.on("*", (effect) => this.#carryOut(effect));
  }

  start(): void {
    this.actor.start();
    this.#isRunning = true;
  }

  /** Handles an event after those that are being handled. Drops it before the start, where XState would queue it. */
  send(event: CoordinationEvent): void {
    if (!this.#isRunning) return;
    this.#updateInspection();
    this.actor.send(event);
  }

  stop(): void {
    this.#isRunning = false;
    // XState marks a snapshot as stopped only if the actor has started.
    this.actor.start();
    this.actor.stop();
  }

  /**
   * The actor's clock. XState sets a step's timers after that step, also those of states that it has only passed, and then
   * clears these. SYNCHRONIZED has no timer, so a node that gets there in one step, as a leaf does, needs none.
   */
  setTimeout(callback: () => void, delayMs: number): Timer | null {
    if (this.actor.getSnapshot().value === "SYNCHRONIZED") return null;
    return this.#clock.setTimeout(callback, delayMs);
  }

  clearTimeout(timer: Timer | null): void {
    if (timer !== null) this.#clock.clearTimeout(timer);
  }

  /** An effect that throws must not stop the actor or end the process. */
  #carryOut(effect: CoordinationEffect): void {
    try {
      this.#port.emitted(effect);
    } catch (error) {
      surface(error);
    }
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
