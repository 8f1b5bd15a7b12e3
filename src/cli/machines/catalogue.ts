/** The statecharts of the package, each with its source file. */
import type { AnyStateMachine } from "xstate";
import { barrierMachine } from "../../../machines/barriers/barrier.js";
import { commandMachine } from "../../../machines/node/command.js";
import { coordinationMachine } from "../../../machines/node/coordination.js";
import { electionMachine } from "../../../machines/elections/election.js";
import { linkMachine } from "../../../machines/node/link.js";
import { candidacyMachine } from "../../../machines/log/candidacy.js";
import { lockMachine } from "../../../machines/locks/lock.js";
import { raftRoleMachine } from "../../../machines/raft/roles.js";
import { keyMachine } from "../../../machines/store/key.js";
import { childGoalMachine } from "../../../machines/supervision/child-goal.js";
import { supervisedChildMachine } from "../../../machines/supervision/supervised-child.js";
import { taskMachine } from "../../../machines/tasks/task.js";
import { runMachine, stepMachine } from "../../../machines/workflows/lifecycles.js";
import { workstreamMachine } from "../../../machines/workstreams/workstream.js";

export const MACHINES: readonly (readonly [file: string, machine: AnyStateMachine])[] = [
  ["machines/node/coordination.ts", coordinationMachine],
  ["machines/node/link.ts", linkMachine],
  ["machines/node/command.ts", commandMachine],
  ["machines/supervision/supervised-child.ts", supervisedChildMachine],
  ["machines/supervision/child-goal.ts", childGoalMachine],
  ["machines/log/candidacy.ts", candidacyMachine],
  ["machines/raft/roles.ts", raftRoleMachine],
  ["machines/locks/lock.ts", lockMachine],
  ["machines/barriers/barrier.ts", barrierMachine],
  ["machines/elections/election.ts", electionMachine],
  ["machines/store/key.ts", keyMachine],
  ["machines/tasks/task.ts", taskMachine],
  ["machines/workflows/lifecycles.ts", runMachine],
  ["machines/workflows/lifecycles.ts", stepMachine],
  ["machines/workstreams/workstream.ts", workstreamMachine],
];
