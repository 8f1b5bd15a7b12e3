/** Links a running actor system to its _surroundings_, so that ready-made actions and actor logic can find them. */
import type { AnyEventObject } from "xstate";
import { propertyOf } from "../base/mishaps.js";

/** Stands between a machine and its node: a durable actor waits for its commit, and a test's model only records. */
export interface Gate {
  pass(deliver: () => void, to: string, event: AnyEventObject): void;
  /** Only a durable actor has these two. While it steps, a message for another one is committed with the step. */
  readonly isStepping?: boolean;
  message?(message: unknown): void;
  /** Returns the asker's own `replyTo` for the one that a durable actor has got with an idempotency key. */
  firstAskerOf?(replyTo: string): string | undefined;
}

/** What takes the events that a node's own machine sends to others. Only a test has a probe. */
interface SendingHost {
  readonly probe: { sentToActor(to: string, event: AnyEventObject, create?: { input?: unknown }): void } | undefined;
  /** `timeoutMs` is that of the event's ask. */
  post(path: string, event: AnyEventObject, timeoutMs?: number): void;
}

interface Surroundings {
  /** Undefined for a system that runs outside any node. */
  readonly node?: object | undefined;
  readonly gate?: Gate;
  /** Set if the system is that of a live or durable actor. */
  readonly actor?: { readonly kind: string; readonly id: string } | undefined;
  /** Set if the system is that of a durable actor's invocation, which runs outside the actor's own system. */
  readonly isDurable?: true;
  /** Set if a generated test runs a durable actor's machine in this system, without a storage. */
  readonly isTestedDurable?: boolean;
  /** Set if the system is that of the node's own machine. */
  readonly machineHost?: SendingHost;
  /** Is told each `replyTo` that the system answers or passes on. */
  readonly owed?: { delete(replyTo: string): void };
}

const bySystem = new WeakMap<object, Surroundings>();

/** Adds to a system's surroundings. Call it before the root actor starts. */
export function surround(system: object, more: Surroundings): void {
  bySystem.set(system, Object.assign(bySystem.get(system) ?? {}, more));
}

/** Call it for each event that leaves a system. The receiver of a question that is passed on owes the reply. */
export function notePassedOn(system: object, event: unknown): void {
  const replyTo = propertyOf(event, "replyTo");
  if (typeof replyTo === "string") surroundingsOf(system).owed?.delete(replyTo);
}

export function surroundingsOf(system: object): Surroundings {
  return bySystem.get(system) ?? {};
}
