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
      description: "Does not stand.",
      on: { "candidate.queued": "standing", "election.won": "leading" },
    },
    standing: {
      description: "Waits for its turn: as an heir, by its priority, or for having stood longest.",
      on: { "election.won": "leading", "candidate.withdrawn": "absent", "lease.ended": "absent" },
    },
    leading: {
      description: "Leads, by a token that is above all earlier ones. No other candidate deposes it.",
      on: { "candidate.withdrawn": "absent", "lease.ended": "absent" },
    },
  },
});
