/** The public subpath `fractal-tree/raft`. */
export { raftOperator } from "./log/raft/operator.js";
export { raftLog } from "./log/raft/raft-log.js";
export { backupRaftLog } from "./log/raft/recovery/backup-raft.js";
export { inspectRaftFolder, recoverRaftCluster } from "./log/raft/recovery/recover.js";
export { initRaftCluster, restoreRaftFolder } from "./log/raft/recovery/restore-folder.js";
export type { RaftRole } from "../machines/raft/roles.js";
export type { RaftSettings } from "../machines/raft/settings.js";
export type { RaftWaitOptions } from "./log/raft/errand.js";
export type { AddMemberOptions, RaftOperations, TransferOptions } from "./log/raft/operations.js";
export type { RaftOperator } from "./log/raft/operator.js";
export type { RaftLogOptions } from "./log/raft/options.js";
export type { RaftLog } from "./log/raft/raft-log.js";
export type { BackupRaftOptions } from "./log/raft/recovery/backup-raft.js";
export type { RaftClusterSettings } from "./log/raft/recovery/new-cluster.js";
export type {
  RaftSurvivor,
  RecoveredRaftCluster,
  RecoverRaftOptions,
  SurvivingLog,
} from "./log/raft/recovery/recover.js";
export type { InitRaftOptions, RestoredRaftFolder, RestoreRaftOptions } from "./log/raft/recovery/restore-folder.js";
export type { RaftGroupStatus, RaftStatus } from "./log/raft/status.js";
