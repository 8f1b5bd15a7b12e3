/** The statecharts of the package, each with its source file. */
import type { AnyStateMachine } from "xstate";
import { barrierMachine } from "../../../machines/barriers/barrier.js";
import { commandMachine } from "../../../machines/command.js";
import { coordinationMachine } from "../../../machines/coordination.js";
import { electionMachine } from "../../../machines/elections/election.js";
import { linkMachine } from "../../../machines/link.js";
import { candidacyMachine } from "../../../machines/log/candidacy.js";
import { lockMachine } from "../../../machines/locks/lock.js";
import { raftRoleMachine } from "../../../machines/raft/roles.js";
import { keyMachine } from "../../../machines/store/key.js";
import { supervisedChildMachine } from "../../../machines/supervised-child.js";
import { taskMachine } from "../../../machines/tasks/task.js";
import { runMachine, stepMachine } from "../../../machines/workflows/lifecycles.js";
import { workstreamMachine } from "../../../machines/workstreams/workstream.js";

export const MACHINES: readonly (readonly [file: string, machine: AnyStateMachine])[] = [
  ["machines/coordination.ts", coordinationMachine],
  ["machines/link.ts", linkMachine],
  ["machines/command.ts", commandMachine],
  ["machines/supervised-child.ts", supervisedChildMachine],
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
