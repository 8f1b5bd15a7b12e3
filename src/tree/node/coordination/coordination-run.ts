/** Runs the coordination machine of one node as an XState actor, and passes its effects to the runtime. */
import { type Actor, createActor, type InspectionEvent } from "xstate";
import {
  type CoordinationEffect,
  type CoordinationEvent,
  type CoordinationInput,
  coordinationMachine,
} from "../../../../machines/node/coordination.js";
import { surface } from "../../../base/mishaps.js";
import type { ResolvedNodeOptions } from "../options/options.js";

export type CoordinationActor = Actor<typeof coordinationMachine>;

type MachineOptions = Omit<CoordinationInput, "hasUplink" | "isAutonomous"> & Pick<ResolvedNodeOptions, "autonomous">;

/** Carries out what the machine emits. */
export interface EffectPort {
  emitted(effect: CoordinationEffect): void;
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
    this.actor = createActor(coordinationMachine, { id, input, clock, ...(inspect !== null && { inspect }) });
    this.actor.on("*", (effect) => this.#carryOut(effect));
    this.actor.system.inspect((inspected) => this.#reportStep(inspected));
  }

  start(): void {
    this.actor.start();
    this.#isRunning = true;
  }

  /** Handles an event after those that are being handled. Drops it before the start, where XState would queue it. */
  send(event: CoordinationEvent): void {
    if (this.#isRunning) this.actor.send(event);
  }

  stop(): void {
    this.#isRunning = false;
    // XState marks a snapshot as stopped only if the actor has started.
    this.actor.start();
    this.actor.stop();
  }

  /** An effect that throws must not stop the actor or end the process. */
  #carryOut(effect: CoordinationEffect): void {
    try {
      this.#port.emitted(effect);
    } catch (error) {
      surface(error);
    }
  }

  #reportStep(inspected: InspectionEvent): void {
    if (!this.#isRunning || inspected.type !== "@xstate.snapshot") return;
    this.#port.stepped?.(inspected.event as CoordinationEvent);
  }
}
