/** Rebuilds a cluster from the folder of one surviving member, after its majority is lost for good. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { LogPosition } from "../../../../machines/log/restored-state.js";
import { union } from "../../../../machines/raft/configuration.js";
import type { Saved } from "../../../../machines/raft/messages.js";
import type { WaitOptions } from "../../../base/async/deadline.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { writeAtomically } from "../../backup/atomic-file.js";
import { countRows } from "../../backup/format.js";
import type { LogImage } from "../../backup/image.js";
import { streamFile } from "../../backup/pieces.js";
import { beginOperation, filePath } from "../../backup/progress.js";
import { type ClockSkewOptions, clockSkewOf } from "../../backup/restore-records.js";
import { clusterOf } from "../identity.js";
import { Folder } from "../storage/folder.js";
import { type Contents, isBlank } from "../storage/wal-format.js";
import { blocksOf, checkSettings, firstContents, newClusterId, type RaftClusterSettings } from "./new-cluster.js";
import { contentsOf, imageOf, logNamesOf, noData, readFolder, rosterOf } from "./saved-folder.js";

/** What a recovery keeps of one log. Later writes, which only other members have, are lost. */
export interface SurvivingLog {
  readonly name: string;
  readonly position: LogPosition;
  readonly rows: number;
  /** The entries at the end that the folder does not show as committed. They are kept, since they may have been acknowledged. */
  readonly unconfirmedEntries: number;
}

/** What one member's folder holds. */
export interface RaftSurvivor {
  readonly member: string;
  /** Null if the cluster has no id. */
  readonly cluster: string | null;
  /** The voters as this member last knew them. */
  readonly voters: readonly string[];
  readonly logs: readonly SurvivingLog[];
}

export interface RecoverRaftOptions extends WaitOptions, ClockSkewOptions {
  /** The members of the new cluster, including the survivor. The others start with empty folders. @default the old voters */
  readonly members?: readonly string[];
  /** The id of the new cluster. Never use the id of an earlier one. @default a random id */
  readonly cluster?: string;
}

export interface RecoveredRaftCluster extends Required<RaftClusterSettings> {
  readonly survivor: RaftSurvivor;
  /** The file that holds the write-ahead log as it was before the recovery. */
  readonly keptFile: string;
}

/**
 * Reports what `recoverRaftCluster` would keep of a member's folder. It changes nothing, and the member may be running.
 *
 * @throws RequestRefusedError with the reason `FOLDER_EMPTY`; RaftMemberError if the folder is damaged
 */
export async function inspectRaftFolder(dir: string, options: WaitOptions = {}): Promise<RaftSurvivor> {
  using operation = beginOperation("the inspection of a Raft folder", options, []);
  return survey(await operation.deadline.race(readFolder(filePath("dir", dir))), dir).survivor;
}

/**
 * Turns the folder of a stopped member into the first folder of a new cluster, which rejects all members of the old one.
 * Writes that this member had not received are lost: call `inspectRaftFolder` first. Tokens and leases are treated as by
 * `restoreLog`. The old write-ahead log is kept in the folder.
 *
 * @throws RequestRefusedError with the reason `FOLDER_EMPTY`; RaftMemberError if the folder is in use or damaged
 * @throws InvalidOptionError, InvalidPathError
 */
export async function recoverRaftCluster(
  path: string,
  options: RecoverRaftOptions = {},
): Promise<RecoveredRaftCluster> {
  using operation = beginOperation("the recovery of a cluster", options, ["members", "cluster", "clockSkewMs"]);
  const dir = resolve(filePath("dir", path));
  const { member } = (await readFolder(dir)).identity;
  const folder = new Folder({ member, dir });
  try {
    const wal = await folder.open();
    if (wal === null) throw noData(dir);
    const { survivor, images } = survey(await contentsOf(wal, dir), dir);
    const { cluster = newClusterId() } = options;
    const { members } = checkSettings({
      member,
      members: options.members ?? union(survivor.voters, [member]),
      cluster,
    });
    const walFile = join(dir, "wal");
    const keptFile = join(dir, `wal.before-${cluster}`);
    if (cluster === survivor.cluster)
      throw new InvalidOptionError("cluster", cluster, "a new id: this folder already belongs to that cluster");
    // An interrupted recovery leaves a copy of the present file.
    if (existsSync(keptFile) && (await digestOf(keptFile)) !== (await digestOf(walFile)))
      throw new InvalidOptionError("cluster", cluster, "an id that this folder has not had before");
    const blocks = blocksOf(firstContents({ member, members, cluster }, images, clockSkewOf(options)));
    operation.deadline.signal.throwIfAborted();
    await writeAtomically(keptFile, streamFile(walFile), { mode: 0o600 });
    await folder.replace(blocks);
    return { member, members, cluster, survivor, keptFile };
  } finally {
    await folder.close();
  }
}

async function digestOf(file: string): Promise<string> {
  const hash = createHash("sha256");
  for await (const piece of streamFile(file)) hash.update(piece);
  return hash.digest("hex");
}

function survey(
  contents: Contents,
  dir: string,
): { readonly survivor: RaftSurvivor; readonly images: readonly LogImage[] } {
  if (isBlank(contents)) throw noData(dir);
  const { identity, groups } = contents;
  const images = logNamesOf(contents).map((name) => imageOf(name, groups.get(name) as Saved));
  const logs = images.map(({ name, position, tables }) => {
    const { entries, hardState } = groups.get(name) as Saved;
    const unconfirmedEntries = entries.filter(({ index }) => index > hardState.commit).length;
    return { name, position, rows: countRows(tables), unconfirmedEntries };
  });
  const { voters } = rosterOf(contents).wanted;
  return { survivor: { member: identity.member, cluster: clusterOf(identity), voters, logs }, images };
}
