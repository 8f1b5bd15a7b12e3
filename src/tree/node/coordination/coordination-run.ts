/**
 * Runs the coordination machine of one node.
 *
 * By XState's pure transitions, which tell what is to be done as a list: an idle node holds a snapshot, and no actor. Only a
 * node that is inspected has one, because that is what an inspector sees.
 */
import { type Actor, createActor } from "xstate";
import {
  type CoordinationContext,
  type CoordinationEffect,
  type CoordinationEvent,
  type CoordinationInput,
  coordinationMachine,
  type CoordinationState,
} from "../../../../machines/node/coordination.js";
import { surface } from "../../../base/mishaps.js";
import type { Clock, Timer } from "../../../base/time/clock.js";
import type { Inspect, ResolvedNodeOptions } from "../options/options.js";
import { type Action, Beginning, type BeginningOptions, type Snapshot } from "./beginning.js";

/** Carries out what the machine emits. */
export interface EffectPort {
  emitted(effect: CoordinationEffect): void;
  /** An event was handled, with all its effects. */
  stepped?(event: CoordinationEvent): void;
}

export interface CoordinationRun {
  readonly state: CoordinationState;
  readonly context: CoordinationContext;
  start(): void;
  /** Handles an event, after those that are being handled. */
  send(event: CoordinationEvent): void;
  stop(): void;
}

export function coordinationRun(
  id: string,
  options: BeginningOptions & Pick<ResolvedNodeOptions, "clock" | "inspect">,
  hasUplink: boolean,
  port: EffectPort,
): CoordinationRun {
  const beginning = Beginning.of(options, hasUplink);
  if (options.inspect === null) return new PureRun(options.clock, beginning, port);
  return new InspectedRun(id, options.clock, options.inspect, beginning.input, port);
}

class PureRun implements CoordinationRun {
  readonly #clock: Clock;
  readonly #port: EffectPort;
  readonly #beginning: Beginning;
  #snapshot: Snapshot;
  #isRunning = false;
  /** The event that is being handled, and those that came meanwhile; null while there are none. */
  #events: CoordinationEvent[] | null = null;
  /** Of delayed events, by the ids that the machine gives them; null while there are none. */
  #timers: Map<string, Timer> | null = null;

  constructor(clock: Clock, beginning: Beginning, port: EffectPort) {
    this.#clock = clock;
    this.#port = port;
    this.#beginning = beginning;
    this.#snapshot = beginning.snapshot;
  }

  get state(): CoordinationState {
    return this.#snapshot.value;
  }

  get context(): CoordinationContext {
    return this.#snapshot.context;
  }

  start(): void {
    this.#isRunning = true;
  }

  send(event: CoordinationEvent): void {
    if (!this.#isRunning) return;
    if (this.#events !== null) return void this.#events.push(event);
    this.#events = [event];
    for (const next of this.#events) if (this.#isRunning) this.#handle(next);
    this.#events = null;
  }

  stop(): void {
    this.#isRunning = false;
    for (const id of this.#timers?.keys() ?? []) this.#cancel(id);
  }

  #handle(event: CoordinationEvent): void {
    const { snapshot, actions } = this.#beginning.step(this.#snapshot, event);
    this.#snapshot = snapshot;
    for (const action of actions) this.#carryOut(action);
    this.#port.stepped?.(event);
  }

  #carryOut({ type, params }: Action): void {
    if (type === "xstate.emit") this.#emit(params.event);
    else if (type === "xstate.cancel") this.#cancel(params.sendId);
    else if (this.#isRunning) this.#raiseLater(params);
  }

  /** What goes wrong with one effect must not cost the next. */
  #emit(effect: CoordinationEffect): void {
    try {
      this.#port.emitted(effect);
    } catch (error) {
      surface(error);
    }
  }

  #cancel(id: string): void {
    const timer = this.#timers?.get(id);
    if (timer === undefined) return;
    this.#clock.clearTimeout(timer);
    this.#forget(id);
  }

  #raiseLater({ event, id, delay }: Extract<Action, { type: "xstate.raise" }>["params"]): void {
    const due = (): void => {
      this.#forget(id);
      this.send(event);
    };
    this.#timers ??= new Map();
    this.#timers.set(id, this.#clock.setTimeout(due, delay));
  }

  #forget(id: string): void {
    this.#timers?.delete(id);
    if (this.#timers?.size === 0) this.#timers = null;
  }
}

class InspectedRun implements CoordinationRun {
  readonly #actor: Actor<typeof coordinationMachine>;

  constructor(id: string, clock: Clock, inspect: Inspect, input: CoordinationInput, port: EffectPort) {
    this.#actor = createActor(coordinationMachine, { id, input, clock: xstateClock(clock), inspect });
    this.#actor.on("*", (effect) => port.emitted(effect));
    this.#actor.system.inspect((told) => {
      if (told.type === "@xstate.snapshot") port.stepped?.(told.event as CoordinationEvent);
    });
  }

  get state(): CoordinationState {
    return this.#actor.getSnapshot().value;
  }

  get context(): CoordinationContext {
    return this.#actor.getSnapshot().context;
  }

  start(): void {
    this.#actor.start();
  }

  send(event: CoordinationEvent): void {
    if (this.#actor.getSnapshot().status === "active") this.#actor.send(event);
  }

  stop(): void {
    this.#actor.stop();
  }
}

function xstateClock(clock: Clock) {
  return {
    setTimeout: (callback: () => void, delayMs: number): object => clock.setTimeout(callback, delayMs),
    clearTimeout: (timer: Timer): void => {
      if (timer !== undefined) clock.clearTimeout(timer);
    },
  };
}
