/** One generation of a barrier: from the first arrival until all go on, or none. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type BarrierState = "waiting" | "complete" | "released" | "broken";

export type BarrierEvent =
  /** Enough have arrived, or the time is over and those who are there go on. */
  | { readonly type: "barrier.completed" }
  /** Somebody who had arrived is gone, and the others are not enough. */
  | { readonly type: "barrier.reopened" }
  /** Nothing keeps them: the barrier has no parent, or its parent was released. */
  | { readonly type: "barrier.released" }
  /** Nobody goes on: the time is over, a participant or the barrier is gone, or the parent is broken. */
  | { readonly type: "barrier.broken" };

export const barrierMachine = setup({ types: { events: {} as BarrierEvent } }).createMachine({
  id: "barrier",
  description: "One generation (round) of a barrier. The next generation begins when this one ends.",
  initial: "waiting",
  states: {
    waiting: {
      description: "Not enough participants have arrived yet.",
      on: { "barrier.completed": "complete", "barrier.broken": "broken" },
    },
    complete: {
      description: "Enough participants have arrived. A barrier that has a parent now waits there as one participant.",
      on: { "barrier.released": "released", "barrier.reopened": "waiting", "barrier.broken": "broken" },
    },
    released: { type: "final", description: "The waiting participants continue, and later arrivals pass immediately." },
    broken: {
      type: "final",
      description: "The waiting participants get an error with the reason, and can arrive again.",
    },
  },
});

export const barrierTable = lifecycleTable<BarrierState, BarrierEvent["type"]>(barrierMachine);
