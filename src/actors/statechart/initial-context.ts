/**
 * Gives each new actor its own copy of a machine's literal `context`. XState shares that object among all actors of the
 * machine, so an `assign` that changes it in place would store one actor's data in the next.
 */
import type { AnyActorLogic, AnyActorScope } from "xstate";
import { isMachine } from "../../tree/statechart/describe.js";
import { copyData } from "./copy-data.js";

/** Returns the logic's initial snapshot. A machine starts from a copy of its literal `context`. */
export function initialSnapshotOf(logic: AnyActorLogic, scope: AnyActorScope, input: unknown): unknown {
  // Logic that extends a machine has that machine's root, and its bound methods.
  const machine = isMachine(logic) ? logic.root.machine : null;
  const literal: unknown = machine?.config.context;
  if (machine === null || typeof literal !== "object") return logic.getInitialSnapshot(scope, input);
  // XState takes no context as an argument. An entry action may spawn the same machine, so each read gives a new copy.
  const { config } = machine;
  machine.config = {
    ...config,
    get context(): unknown {
      return copyData(literal);
    },
  };
  try {
    return logic.getInitialSnapshot(scope, input);
  } finally {
    machine.config = config;
  }
}
