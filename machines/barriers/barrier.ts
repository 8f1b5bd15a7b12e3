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
  description: "One generation of a barrier. The next one begins when it ends.",
  initial: "waiting",
  states: {
    waiting: {
      description: "Participants arrive; they are not enough yet.",
      on: { "barrier.completed": "complete", "barrier.broken": "broken" },
    },
    complete: {
      description:
        "Enough have arrived. The barrier itself is an arrival at its parent, if it has one, and waits there.",
      on: { "barrier.released": "released", "barrier.reopened": "waiting", "barrier.broken": "broken" },
    },
    released: { type: "final", description: "All who had arrived go on; who comes later goes on at once." },
    broken: { type: "final", description: "All who had arrived are told why; they can arrive again." },
  },
});

export const barrierTable = lifecycleTable<BarrierState, BarrierEvent["type"]>(barrierMachine);
