/** The roles of a member in one Raft group. The core changes its role by this machine's table, and in no other way. */
import { setup } from "xstate";
import { lifecycleTable } from "../state/lifecycle.js";

export type RaftRole = "follower" | "preCandidate" | "candidate" | "leader";

export type RaftRoleEvent =
  /** No leader was heard for an election timeout. */
  | { readonly type: "leader.silent" }
  | { readonly type: "leader.heard" }
  /** The leader has chosen this member to follow it. */
  | { readonly type: "leadership.offered" }
  | { readonly type: "preVote.won" }
  /** No majority in time, or another one asked at the same moment and goes first. */
  | { readonly type: "preVote.lost" }
  | { readonly type: "vote.won" }
  /** Somebody has a higher raft term. */
  | { readonly type: "term.passed" }
  /** No majority has answered for an election timeout. */
  | { readonly type: "quorum.lost" }
  /** A configuration is committed in which it has no vote. */
  | { readonly type: "voter.removed" };

export const raftRoleMachine = setup({ types: { events: {} as RaftRoleEvent } }).createMachine({
  id: "raftRole",
  description: "One member in one Raft group.",
  initial: "follower",
  states: {
    follower: {
      description: "Takes entries from the leader, and votes. A learner is never anything else.",
      on: { "leader.silent": "preCandidate", "leadership.offered": "candidate" },
    },
    preCandidate: {
      description: "Asks whether it would be elected, which changes nothing for anybody.",
      on: {
        "preVote.won": "candidate",
        "preVote.lost": "follower",
        "leader.heard": "follower",
        "term.passed": "follower",
      },
    },
    candidate: {
      description: "Has begun a raft term, and asks for votes.",
      on: {
        "vote.won": "leader",
        "leader.silent": "preCandidate",
        "leader.heard": "follower",
        "term.passed": "follower",
      },
    },
    leader: {
      description: "Orders entries, and commits what a majority has on disk.",
      on: { "term.passed": "follower", "quorum.lost": "follower", "voter.removed": "follower" },
    },
  },
});

export const raftRoleTable = lifecycleTable<RaftRole, RaftRoleEvent["type"]>(raftRoleMachine);
