/** A crane that crashes if it lifts after it has dropped its hook, or at its start if it is given no hook. */
import { assign, createMachine } from "xstate";

export const crane = createMachine({
  id: "crane",
  context: ({ input }) => ({ hook: input === "no hook" ? input.hook.spare : { tons: 3 }, load: 0 }),
  initial: "ready",
  states: {
    ready: { on: { drop: { target: "bare", actions: assign({ hook: null }) } } },
    bare: { on: { lift: { actions: assign({ load: ({ context }) => context.hook.tons }) } } },
  },
});
