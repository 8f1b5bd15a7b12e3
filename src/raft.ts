/** The public subpath `fractal-tree/raft`. */
export { raftOperator } from "./raft/operator.js";
export { raftLog } from "./raft/raft-log.js";
export type { RaftRole } from "../machines/raft/roles.js";
export type { RaftSettings } from "../machines/raft/settings.js";
export type { RaftWaitOptions } from "./raft/errand.js";
export type { AddMemberOptions, RaftOperations, TransferOptions } from "./raft/operations.js";
export type { RaftOperator } from "./raft/operator.js";
export type { RaftLogOptions } from "./raft/options.js";
export type { RaftLog } from "./raft/raft-log.js";
export type { RaftGroupStatus, RaftStatus } from "./raft/status.js";
