/** The life of a candidate: a process that reads a log and stands ready to hold it. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type CandidacyState =
  | "reading"
  | "following"
  | "asking"
  | "waiting"
  | "claiming"
  | "leading"
  | "unsure"
  | "resigning";

export type CandidacyEvent =
  /** All that the log holds has been read. */
  | { readonly type: "log.read" }
  /** The log is not what was read: it is read anew. */
  | { readonly type: "log.reset" }
  /** No record has counted for so long that the holder is in doubt. */
  | { readonly type: "holder.silent" }
  /** A record of another one counts. */
  | { readonly type: "holder.heard" }
  /** Nobody holds the log, and this one may follow. */
  | { readonly type: "log.vacant" }
  /** The own question came back: whatever was written before it has been read. */
  | { readonly type: "ask.returned" }
  /** Nobody has answered. */
  | { readonly type: "wait.over" }
  /** The own claim did not come back in time. */
  | { readonly type: "claim.late" }
  | { readonly type: "claim.counted" }
  /** An own record came back that was sent lately. */
  | { readonly type: "record.returned" }
  /** None has come back that was sent lately. */
  | { readonly type: "surety.over" }
  | { readonly type: "resign" }
  /** The own resignation counts. */
  | { readonly type: "resigned" };

export const candidacyMachine = setup({ types: { events: {} as CandidacyEvent } }).createMachine({
  id: "candidacy",
  description: "One process that reads a log and is a candidate to lead it.",
  initial: "reading",
  states: {
    reading: {
      description: "The process reads the log's existing records.",
      on: { "log.read": "following" },
    },
    following: {
      description: "The process has caught up, and receives each decision of the leader, if there is one.",
      on: {
        "log.reset": "reading",
        "holder.silent": "asking",
        "log.vacant": "claiming",
        "claim.counted": "unsure",
      },
    },
    asking: {
      description: "The leader is silent, so the process writes a record that asks whether there is a leader.",
      on: {
        "log.reset": "reading",
        "ask.returned": "waiting",
        "holder.heard": "following",
        "claim.counted": "unsure",
      },
    },
    waiting: {
      description: "The process has read its own question, and gives the leader and other candidates time to answer.",
      on: {
        "log.reset": "reading",
        "wait.over": "claiming",
        "holder.heard": "following",
        "claim.counted": "unsure",
      },
    },
    claiming: {
      description: "The process has written a claim to lead, which succeeds unless another claim came first.",
      on: {
        "log.reset": "reading",
        "claim.late": "asking",
        "holder.heard": "following",
        "claim.counted": "unsure",
      },
    },
    unsure: {
      description: "Leadership is not confirmed, and another process may have taken over. No decision becomes visible.",
      on: {
        "log.reset": "reading",
        "record.returned": "leading",
        "holder.heard": "following",
        resign: "resigning",
      },
    },
    leading: {
      description: "The process is the confirmed and only leader.",
      on: {
        "log.reset": "reading",
        "surety.over": "unsure",
        "holder.heard": "following",
        resign: "resigning",
      },
    },
    resigning: {
      description: "The process has resigned, and waits until its resignation takes effect.",
      on: { "log.reset": "reading", "holder.heard": "following", resigned: "following" },
    },
  },
});

export const candidacyTable = lifecycleTable<CandidacyState, CandidacyEvent["type"]>(candidacyMachine);
