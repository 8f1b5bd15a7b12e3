/**
 * Detects the two ways in which a system of XState actors can run for ever without yielding: a step that never settles,
 * and actors that keep sending events to themselves or to each other.
 */
import type { AnyActorLogic, AnyActorRef, InspectionEvent } from "xstate";
import { isMachine } from "../describe.js";

export interface LoopLimits {
  /** The most microsteps in one step, for machines that do not set `options.maxIterations` themselves. */
  readonly maxIterations: number;
  /** The most events that the actors may process in one chain, in which each event is sent while another is processed. */
  readonly maxChainedEvents: number;
}

export const DEFAULT_LIMITS: LoopLimits = { maxIterations: 10_000, maxChainedEvents: 100_000 };

/** Older versions of XState do not declare this option. */
interface LimitedConfig {
  readonly options?: { readonly maxIterations?: number };
}

export class EndlessLoopError extends Error {
  override readonly name = "EndlessLoopError";
  readonly code = "ACTOR_ENDLESS_LOOP";
}

export class LoopBounds {
  /** A chain of events was too long. The actors may then process only their stop. */
  isHalted = false;
  readonly #limits: Partial<LoopLimits>;
  /** The actor whose event has begun the present chain. The others process their events within its own. */
  #first: unknown = null;
  #chainedEvents = 0;
  /** Of the innermost step: an action may make another actor take a step. */
  #step: { microsteps: number; readonly limit: number } | null = null;

  constructor(limits: Partial<LoopLimits>) {
    this.#limits = limits;
  }

  /** Call this before an actor processes an event. Returns an error once, if the chain of events is too long. */
  countEvent(actor: AnyActorRef): EndlessLoopError | null {
    const { maxChainedEvents = DEFAULT_LIMITS.maxChainedEvents } = this.#limits;
    if (this.isHalted) return null;
    this.#first ??= actor;
    if (++this.#chainedEvents <= maxChainedEvents) return null;
    this.isHalted = true;
    const advice = "look for a cycle of sendTo, or raise machineOptions.maxChainedEvents";
    return new EndlessLoopError(`its actors processed more than ${maxChainedEvents} events without a pause; ${advice}`);
  }

  /** Runs one step of the logic. An initial step starts at 1, since XState does not announce its first microstep. */
  step<Result>(logic: AnyActorLogic, microsteps: 0 | 1, run: () => Result): Result {
    const outer = this.#step;
    const own = isMachine(logic) ? (logic.config as LimitedConfig).options?.maxIterations : undefined;
    this.#step = { microsteps, limit: own ?? this.#limits.maxIterations ?? DEFAULT_LIMITS.maxIterations };
    try {
      return run();
    } finally {
      this.#step = outer;
    }
  }

  /** Call this with each inspection event. Returns an error if the current step has taken too many microsteps. */
  observe({ type, actorRef }: InspectionEvent): EndlessLoopError | null {
    if (type === "@xstate.snapshot") this.rest(actorRef);
    else if (type === "@xstate.event" && this.#first === null) this.#chainedEvents = 0;
    if (type !== "@xstate.microstep" || this.#step === null || ++this.#step.microsteps <= this.#step.limit) return null;
    const advice = "look for a cycle of always transitions or raised events";
    return new EndlessLoopError(`one step took more than ${this.#step.limit} microsteps; ${advice}`);
  }

  /** The actor has processed its event. Call this if its step throws, because XState then publishes no snapshot. */
  rest(actor: unknown): void {
    if (this.#first === actor) this.#first = null;
  }
}
