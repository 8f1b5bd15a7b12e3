/** `fractal-tree raft init` and `fractal-tree raft recover`: the two verbs that work on a stopped member's folder. */
import { present } from "../../operations/observe/params.js";
import { initRaftCluster, inspectRaftFolder, type RaftSurvivor, recoverRaftCluster } from "../../raft.js";
import { formatCount, formatTable } from "../format.js";
import { folderOf } from "../storage.js";
import { FLAG, parseOptions, TEXT, UsageError, wholeNumber } from "../usage.js";
import { CLUSTER_OPTIONS, clusterOptionsOf, COMMON_OPTIONS, describeStart, runOperation } from "../backup/shared.js";

const INIT_USAGE = "usage: fractal-tree raft init --dir FOLDER [--member NAME --members NAMES] [--cluster ID] [--json]";
const RECOVER_USAGE = "usage: fractal-tree raft recover --dir FOLDER [--members NAMES] [--cluster ID] [--yes] [--json]";

export const FOLDER_USAGE = `${INIT_USAGE}\n${RECOVER_USAGE}`;

export const FOLDER_HELP = `Two verbs work on the folder of a stopped member, and need no connection:

  init              creates a cluster by writing the folder of its first member
  recover           rebuilds a cluster that has lost its majority from this folder; see docs/operations/raft.md

  --dir FOLDER      the member's folder
  --member NAME     init: the member that will run in it
  --members NAMES   all members of the new cluster, separated by commas. Default for recover: the old voters
  --cluster ID      the id of the new cluster. Default: a random one
  --yes             recover: goes ahead. Without it, recover only says what may be lost, and exits with 1
  --clock-skew-ms N recover: how far the old members' clocks may be ahead of this one. Default: 60000`;

/** Resolves to the exit code. @throws UsageError, Error */
export function init(args: readonly string[]): Promise<number> {
  const flags = parseOptions(args, { ...COMMON_OPTIONS, ...CLUSTER_OPTIONS }, INIT_USAGE);
  const dir = requiredFolder(flags, INIT_USAGE);
  return runOperation(flags, INIT_USAGE, async ({ timeoutMs, signal }) => {
    const settings = await initRaftCluster({ ...clusterOptionsOf(flags), dir, timeoutMs, signal });
    console.log(flags.json === true ? JSON.stringify({ ok: true, ...settings }) : describeStart(settings, dir));
    return 0;
  });
}

/** Resolves to the exit code. @throws UsageError, Error */
export function recover(args: readonly string[]): Promise<number> {
  const options = { ...COMMON_OPTIONS, members: TEXT, cluster: TEXT, "clock-skew-ms": TEXT, yes: FLAG };
  const flags = parseOptions(args, options, RECOVER_USAGE);
  const dir = requiredFolder(flags, RECOVER_USAGE);
  const skew = present({ clockSkewMs: wholeNumber("clock-skew-ms", flags["clock-skew-ms"], RECOVER_USAGE) });
  return runOperation(flags, RECOVER_USAGE, async ({ timeoutMs, signal }) => {
    const survivor = await inspectRaftFolder(dir, { timeoutMs, signal });
    (flags.json === true ? console.error : console.log)(`${describeRisk(survivor, dir)}\n`);
    if (flags.yes !== true) {
      const advice =
        "Nothing was changed. Stop every member, then run this command again with --yes, on one folder only.";
      console.log(flags.json === true ? JSON.stringify({ ok: false, survivor }) : advice);
      return 1;
    }
    const recovered = await recoverRaftCluster(dir, { ...clusterOptionsOf(flags), ...skew, timeoutMs, signal });
    const text = `Recovered. The old data is kept in ${recovered.keptFile}.\n\n${describeStart(recovered, dir)}`;
    console.log(flags.json === true ? JSON.stringify({ ok: true, ...recovered }) : text);
    return 0;
  });
}

function requiredFolder(flags: { readonly dir?: string | undefined }, usage: string): string {
  const dir = flags.dir === undefined ? undefined : folderOf(flags, usage);
  if (dir === undefined) throw new UsageError("--dir is missing", usage);
  return dir;
}

function describeRisk(survivor: RaftSurvivor, dir: string): string {
  const { member, voters, logs } = survivor;
  const rows = logs.map(({ name, position, rows: count, unconfirmedEntries }) => {
    const time = position.index === 0 ? "never" : new Date(position.wallMs).toISOString();
    return [name, time, position.term, position.index, position.token, formatCount(count), unconfirmedEntries];
  });
  const heads = ["LOG", "LAST WRITE", "TERM", "RECORD", "REVISIONS UP TO", "ROWS", "UNCONFIRMED"];
  const others = survivor.voters.filter((voter) => voter !== survivor.member).join(", ");
  const lost = `- Writes that only ${others} received are lost, even if they were acknowledged. These are any after the last write
  above, and any log that is not listed. If another folder has survived, compare: use the highest TERM, then RECORD.`;
  return [
    `${dir} belongs to member ${member}; the voters were ${voters.join(", ")}. A recovery keeps:`,
    logs.length === 0 ? "no logs" : formatTable([heads, ...rows]),
    [
      "What may be lost or changed:",
      ...(others === "" ? [] : [lost]),
      "- Unconfirmed entries take effect, even if their callers never got an answer.",
      "- No lease can be renewed. Locks, leaderships and task attempts end one lease length after the new root starts.",
      "- The old members can never rejoin with their folders. If a majority of them still runs, there will be two clusters.",
    ].join("\n"),
  ].join("\n\n");
}
