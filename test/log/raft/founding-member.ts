/** Clusters without an id on real folders. All their founders vote from the first start. */
import { resolveRaftOptions } from "../../../src/log/raft/options.js";
import { raftLogOf } from "../../../src/log/raft/raft-log.js";
import { RaftMember } from "../../../src/log/raft/raft-member.js";
import { Folder } from "../../../src/log/raft/storage/folder.js";
import type { RaftLog, RaftLogOptions } from "../../../src/raft.js";

/** Starts a member that forms a cluster from empty folders, as one of release 0.13.0 does. */
export function foundingMember(options: RaftLogOptions): RaftLog {
  const resolved = { ...resolveRaftOptions(options), bootstrap: true };
  return raftLogOf(new RaftMember(resolved, new Folder(resolved, resolved.transport)));
}
