/** The public subpath `fractal-tree/raft`. */
export { raftOperator } from "./raft/operator.js";
export { raftLog } from "./raft/raft-log.js";
export { backupRaftLog } from "./raft/recovery/backup-raft.js";
export { inspectRaftFolder, recoverRaftCluster } from "./raft/recovery/recover.js";
export { initRaftCluster, restoreRaftFolder } from "./raft/recovery/restore-folder.js";
export type { RaftRole } from "../machines/raft/roles.js";
export type { RaftSettings } from "../machines/raft/settings.js";
export type { RaftWaitOptions } from "./raft/errand.js";
export type { AddMemberOptions, RaftOperations, TransferOptions } from "./raft/operations.js";
export type { RaftOperator } from "./raft/operator.js";
export type { RaftLogOptions } from "./raft/options.js";
export type { RaftLog } from "./raft/raft-log.js";
export type { BackupRaftOptions } from "./raft/recovery/backup-raft.js";
export type { RaftClusterSettings } from "./raft/recovery/new-cluster.js";
export type { RaftSurvivor, RecoveredRaftCluster, RecoverRaftOptions, SurvivingLog } from "./raft/recovery/recover.js";
export type { InitRaftOptions, RestoredRaftFolder, RestoreRaftOptions } from "./raft/recovery/restore-folder.js";
export type { RaftGroupStatus, RaftStatus } from "./raft/status.js";
