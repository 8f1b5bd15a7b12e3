/** One election as one of its candidates sees it. */
import { setup } from "xstate";

export type ElectionEvent =
  /** It stands while another one leads. */
  | { readonly type: "candidate.queued" }
  /** Nobody led when it came, or its turn has come. */
  | { readonly type: "election.won" }
  | { readonly type: "candidate.withdrawn" }
  /** Its process has ended, or was silent for longer than its lease. */
  | { readonly type: "lease.ended" };

export const electionMachine = setup({ types: { events: {} as ElectionEvent } }).createMachine({
  id: "election",
  description: "One election among nodes as one of its candidates sees it.",
  initial: "absent",
  states: {
    absent: {
      description: "The node is not a candidate.",
      on: { "candidate.queued": "standing", "election.won": "leading" },
    },
    standing: {
      description:
        "The candidate waits. A designated successor goes first, then the highest priority, then the longest wait.",
      on: { "election.won": "leading", "candidate.withdrawn": "absent", "lease.ended": "absent" },
    },
    leading: {
      description:
        "The candidate leads, with a token that is higher than all earlier ones. No other candidate displaces it.",
      on: { "candidate.withdrawn": "absent", "lease.ended": "absent" },
    },
  },
});
