/** `fractal-tree restore`: loads backups into empty logs on JetStream or PostgreSQL, or into a new Raft folder. */
import { catalogLog, DEFAULT_PREFIX } from "../../actors/state/log/names.js";
import { shardLogsOf } from "../../actors/state/log/shard-list.js";
import { beginEmptyLog } from "../../log/backup/empty-log.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation } from "../../log/backup/progress.js";
import { restoreLogsWith } from "../../log/backup/restore-logs.js";
import { type RestoreHooks, restoreLogWith, type RestoreOptions } from "../../log/backup/restore.js";
import type { PartialSetOptions } from "../../log/backup/sets.js";
import type { Log } from "../../log/log.js";
import { postgresLog } from "../../log/postgres/postgres-log.js";
import { present } from "../../operations/observe/params.js";
import { restoreRaftFolderWith } from "../../log/raft/recovery/restore-folder.js";
import { CONNECTION_HELP, CONNECTION_OPTIONS, openTransport } from "../connection.js";
import { type Storage, STORAGE_HELP, STORAGE_OPTIONS } from "../storage.js";
import { FLAG, parseArguments, showHelp, TEXT, UsageError, wholeNumber } from "../usage.js";
import { STREAM_HELP, STREAM_OPTIONS, targetLogs } from "./jet-stream-target.js";
import { isOfActorSet } from "./left-behind.js";
import { catalogsLast, expandFolders, warnOfUnlistedSets } from "./log-sets.js";
import { logLocationOf, restoreHooksFor } from "./postgres.js";
import {
  CLUSTER_OPTIONS,
  clusterOptionsOf,
  COMMON_OPTIONS,
  describeBackup,
  describeStart,
  engineOf,
  EXIT_CODES,
  rejectFlags,
  runOperation,
} from "./shared.js";

const USAGE =
  "usage: fractal-tree restore FILE… (--storage URL | --tree NAME | --dir FOLDER [--member NAME --members NAMES]) [options]";

const HELP = `${USAGE}

Loads each backup into an empty log, on any engine. FILE may be a folder of backups, as backup --all writes it. A damaged
file, a set that lacks a file, or a log with data is rejected, and nothing changes. Stop the old root first, and start the
new one afterwards. After an interruption, run the same command again. See docs/operations/backup.md.

Into JetStream (the default)
${STREAM_HELP}

Into PostgreSQL, with --storage
  Restore before the application's first start, into a log with the application's name. Missing tables are created.
  FILE.backlog, FILE.tasks and FILE.checkpoints are restored with it. An application on PostgreSQL does not read the
  actors and workflow runs of a folder or JetStream, so a backup that has any needs --partial.

Into Raft
  --dir FOLDER                                 a new folder: a log of its own, or the first member of a new cluster
  --member NAME                                the member that will run in it. Default: main
  --members NAMES                              all members of the new cluster, separated by commas
  --cluster ID                                 the id of the new cluster. Default: a random one, with --members

  --log NAME                                   the name of the new log. Default: the name in the backup
  --partial                                    accepts a loss: a set that lacks files or mixes several backups, or
                                               actors and workflow runs that do not move to PostgreSQL
  --clock-skew-ms N                            how far the old hosts' clocks may be ahead of this one. Default: 60000
  --timeout-ms N                               default: 600000
  --json                                       prints the result as one line of JSON

${STORAGE_HELP}

${CONNECTION_HELP}

${EXIT_CODES}`;

const ACTORS_ADVICE = "Host these actors with logActors. An application of startApp on PostgreSQL does not read them.";

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...STORAGE_OPTIONS,
  ...COMMON_OPTIONS,
  ...CLUSTER_OPTIONS,
  ...STREAM_OPTIONS,
  engine: TEXT,
  log: TEXT,
  partial: FLAG,
  "clock-skew-ms": TEXT,
};

type Flags = ReturnType<typeof parseArguments<typeof OPTIONS>>["flags"];
type Options = Omit<RestoreOptions, "log"> & PartialSetOptions & { readonly hooks: RestoreHooks };

/** Resolves to the exit code. @throws UsageError, Error */
export async function restore(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: Infinity });
  if (flags.help === true) return showHelp(HELP);
  if (words.length === 0) throw new UsageError("the name of the backup file is missing", USAGE);
  const files = await expandFolders(words);
  if (files.length > 1) rejectFlags(flags, ["log"], "with several files", USAGE);
  const own = present({
    name: flags.log,
    partial: flags.partial,
    clockSkewMs: wholeNumber("clock-skew-ms", flags["clock-skew-ms"], USAGE),
  });
  const { dir, storage } = logLocationOf(flags, Object.keys({ ...STREAM_OPTIONS, ...CLUSTER_OPTIONS }), USAGE);
  return runOperation(flags, USAGE, async (wait) => {
    const hooks = await restoreHooksFor({ storage, log: flags.log, partial: flags.partial === true }, USAGE);
    const options = { ...wait, ...own, hooks };
    if (storage !== undefined) {
      const backups = await intoPostgres(files, storage, options);
      const name = flags.log ?? (backups.length > 1 ? applicationIn(backups) : backups[0]?.log);
      const advice = name === undefined ? [] : [`Start the application with name: ${name}.`];
      return print(flags, { backups }, backups.some(isOfActorSet) ? [ACTORS_ADVICE] : advice);
    }
    if (dir === undefined) return print(flags, { backups: await intoJetStream(files, flags, options) }, []);
    rejectFlags(flags, Object.keys(STREAM_OPTIONS), "with --dir", USAGE);
    if (flags.engine !== "raft") rejectFlags(flags, ["engine"], "with --dir, which writes a Raft folder", USAGE);
    const restored = await restoreRaftFolderWith(hooks, files, { ...wait, ...own, ...clusterOptionsOf(flags), dir });
    const name =
      restored.cluster === undefined && restored.member === "main" ? applicationIn(restored.backups) : undefined;
    const advice =
      name === undefined ? [] : [`For startApp, give name: "${name}" and storage: ${JSON.stringify(`file:${dir}`)}.`];
    return print(flags, restored, [describeStart(restored, dir), ...advice]);
  });
}

async function intoPostgres(
  files: readonly string[],
  storage: Storage,
  options: Options,
): Promise<readonly BackupInfo[]> {
  await using log = postgresLog(storage);
  return await intoLog(files, log, options);
}

/** Returns the root's log in a set of `backup --all`. An application's name has no dot. */
function applicationIn(backups: readonly BackupInfo[]): string | undefined {
  return backups.find(({ log, set }) => set?.index === log && !log.includes("."))?.log;
}

async function intoJetStream(files: readonly string[], flags: Flags, options: Options): Promise<readonly BackupInfo[]> {
  if (engineOf(flags.engine, USAGE) === "raft")
    throw new UsageError("--dir is missing: Raft is restored into the folder of one member", USAGE);
  rejectFlags(flags, Object.keys(CLUSTER_OPTIONS), "without --dir", USAGE);
  await using transport = await openTransport(flags, USAGE);
  const log = targetLogs(transport, flags, USAGE);
  const backups = await intoLog(files, log, options);
  if (flags.log === undefined) await beginUnsavedShards(log, backups, options);
  return backups;
}

/** A shard that never had a host has no file. An application would take it for a lost stream. */
async function beginUnsavedShards(log: Log, backups: readonly BackupInfo[], options: Options): Promise<void> {
  const restored = new Set(backups.map((each) => each.log));
  if (!restored.has(catalogLog(DEFAULT_PREFIX))) return;
  const { timeoutMs, signal } = options;
  using operation = beginOperation("the creation of the empty shards", present({ timeoutMs, signal }), []);
  for (const shard of await shardLogsOf(log, DEFAULT_PREFIX, operation.deadline))
    if (!restored.has(shard)) await beginEmptyLog(log, shard, operation);
}

async function intoLog(
  files: readonly string[],
  log: Log,
  { name, hooks, partial = false, ...options }: Options,
): Promise<readonly BackupInfo[]> {
  if (name !== undefined) return [await restoreLogWith(hooks, files[0] as string, { ...options, log, name })];
  const ordered = catalogsLast(files);
  const backups = await restoreLogsWith(hooks, ordered, { ...options, log, partial });
  return files.map((file) => backups[ordered.indexOf(file)] as BackupInfo);
}

function print({ json }: Flags, result: { readonly backups: readonly BackupInfo[] }, advice: readonly string[]): 0 {
  warnOfUnlistedSets(result.backups);
  const lines = result.backups.map((each) => `Restored ${describeBackup(each)}.`);
  console.log(json === true ? JSON.stringify({ ok: true, ...result }) : [lines.join("\n"), ...advice].join("\n\n"));
  return 0;
}
