/** What a supervisor intends for one child. `supervisedChildMachine` has what the child's incarnation is doing meanwhile. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type ChildGoal = "wanted" | "firstTrial" | "retrial" | "standby" | "terminated" | "leftDown" | "discarded";

export type GoalEvent =
  /** A user has added the child, and waits for its start. */
  | { readonly type: "start.requested" }
  /** A user wants the stopped child to run again, and waits for its start. */
  | { readonly type: "restart.requested" }
  | { readonly type: "child.ready" }
  | { readonly type: "child.adopted" }
  /** The supervisor leads the singleton's election. */
  | { readonly type: "election.won" }
  /** The supervisor has to win the singleton's election before it may run the child. */
  | { readonly type: "election.needed" }
  /** A user has ended the child, or it has finished. */
  | { readonly type: "child.terminated" }
  /** The child has failed, and is not restarted. */
  | { readonly type: "child.abandoned" };

const ready = { "child.ready": "wanted", "child.adopted": "wanted" } as const;
const ended = { "child.terminated": "terminated", "child.abandoned": "leftDown" } as const;
const again = { "restart.requested": "retrial" } as const;
const standBy = { "election.needed": "standby" } as const;

export const childGoalMachine = setup({ types: { events: {} as GoalEvent } }).createMachine({
  id: "childGoal",
  description: "What a supervisor intends for one declared child.",
  initial: "wanted",
  states: {
    wanted: {
      description: "The child is to run. After an exit, its restart type and the restart limits apply.",
      on: { ...ended, ...again, ...standBy, "start.requested": "firstTrial" },
    },
    firstTrial: {
      description: "`startChild` waits for the child's first start. Only a crash in a machine's first step is retried.",
      on: { ...ready, ...again, ...standBy, "child.terminated": "discarded", "child.abandoned": "discarded" },
    },
    retrial: {
      description: "`restartChild` waits for the child's start, which is not repeated if it fails.",
      on: { ...ready, ...ended, ...standBy },
    },
    standby: {
      description:
        "The child is a singleton that may run elsewhere. It is stopped here, and does not count as missing.",
      on: { ...again, "election.won": "wanted", "start.requested": "firstTrial", "child.terminated": "terminated" },
    },
    terminated: {
      description: "The child is to stay stopped, and does not count as missing.",
      on: { ...again, ...standBy },
    },
    leftDown: {
      description: "The child has failed and stays stopped. A critical child still counts as missing.",
      on: { ...again, ...standBy, "child.terminated": "terminated" },
    },
    discarded: {
      description: "The child has never been ready. Its declaration is removed once it has exited.",
      on: { "child.ready": "terminated" },
    },
  },
});

export const childGoalTable = lifecycleTable<ChildGoal, GoalEvent["type"]>(childGoalMachine);
