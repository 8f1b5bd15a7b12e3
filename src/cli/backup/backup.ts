/** `fractal-tree backup`: writes copies of running logs to files, or checks such files. */
import { catalogLog, DEFAULT_PREFIX } from "../../actors/state/log/names.js";
import { withDeadline } from "../../base/async/deadline.js";
import { propertyOf } from "../../base/mishaps.js";
import { type BackupFileOptions, loadBackup } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation, type Operation, type ProgressOptions } from "../../log/backup/progress.js";
import type { SavedBackup } from "../../log/backup/save-set.js";
import { permissionErrorIn } from "../../log/jet-stream-failures.js";
import { listLogs } from "../../log/backup/sets.js";
import { present } from "../../operations/observe/params.js";
import { assertPath, assertToken } from "../../tree/protocol/path.js";
import { backupRaftLog, raftOperator } from "../../raft.js";
import { backupFolderLog } from "../../log/raft/recovery/backup-raft.js";
import { logNamesOf, readFolder } from "../../log/raft/recovery/saved-folder.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Transport } from "../../tree/transport/transport.js";
import { CONNECTION_HELP, CONNECTION_OPTIONS, openTransport } from "../connection.js";
import { environment } from "../environment.js";
import { STORAGE_HELP, STORAGE_OPTIONS } from "../storage.js";
import { FLAG, parseArguments, showHelp, TEXT, UsageError } from "../usage.js";
import { backupSet, isFolder, type LogSet, type Source, verifySet, warnOfUnlistedSets } from "./log-sets.js";
import { assertTaskFilesPresent, verifyTaskFiles } from "./backlog-file.js";
import { JetStreamSource } from "./jet-stream-source.js";
import { type LogLocation, logLocationOf, withStoredLogs } from "./postgres.js";
import {
  COMMON_OPTIONS,
  describeBackup,
  engineOf,
  EXIT_CODES,
  JET_STREAM_OPTIONS,
  jetStreamAddressOf,
  rejectFlags,
  runOperation,
} from "./shared.js";

const USAGE =
  "usage: fractal-tree backup FILE [--all] (--storage URL | --tree NAME [--engine jetstream|raft] | --dir FOLDER | --verify) [options]";

const HELP = `${USAGE}

With --all, saves a whole application on a folder or JetStream, running or stopped, as of one moment. Otherwise it writes
a consistent, checksummed copy of one log to FILE. If that would leave out actors, or an application's tables in
PostgreSQL, you must name the log with --log. From PostgreSQL that copy has the tasks, schedules and keys, but no
workflows. The task backlog goes to FILE.backlog, ended tasks to FILE.tasks, and checkpoints to FILE.checkpoints.
Progress goes to stderr. See docs/operations/backup.md.

  --all                                        saves everything. FILE is then a folder, which gets one file for each log
  --engine NAME        FRACTAL_TREE_ENGINE     jetstream (default), or raft to ask a running member over NATS
  --dir FOLDER                                 reads a data folder, also one in use. The same as --storage file:FOLDER
  --log NAME           FRACTAL_TREE_ROOT       the log, named after its root. Default: the tree's name, or a folder's only log
  --actors                                     backs up the logs of durable actors instead. FILE is then a folder, which
                                               gets one file for each log, and --log is their prefix. Default: actors
  --domain NAME, --api-prefix SUBJECT          the JetStream domain or API prefix
  --overwrite                                  replaces FILE if it exists
  --verify                                     checks and describes FILE, or a whole folder of backups
  --timeout-ms N                               default: 600000
  --json                                       prints the result as one line of JSON

${STORAGE_HELP}

${CONNECTION_HELP}

${EXIT_CODES}`;

const OPTIONS = {
  ...CONNECTION_OPTIONS,
  ...STORAGE_OPTIONS,
  ...COMMON_OPTIONS,
  ...JET_STREAM_OPTIONS,
  engine: TEXT,
  log: TEXT,
  all: FLAG,
  actors: FLAG,
  overwrite: FLAG,
  verify: FLAG,
};

const CATALOG = catalogLog(DEFAULT_PREFIX);
const GIVE_ALL = "the durable actors; give --all";
/** A Raft member that is down costs this wait. */
const RAFT_STATUS_MS = 5_000;

type Flags = ReturnType<typeof parseArguments<typeof OPTIONS>>["flags"];

/** Resolves to the exit code. @throws UsageError, Error */
export async function backup(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 1 });
  if (flags.help === true) return showHelp(HELP);
  const [file] = words;
  if (file === undefined) throw new UsageError("the name of the backup file is missing", USAGE);
  return runOperation(flags, USAGE, async (wait) => {
    const { verify = false, overwrite = false } = flags;
    if (flags.all === true) rejectFlags(flags, ["actors"], "with --all, which includes the actors", USAGE);
    const isSet = flags.all === true || flags.actors === true || (verify && (await isFolder(file)));
    if (isSet && verify) return printSet(flags, await checkSet(flags, file, wait));
    if (isSet) return printSet(flags, await takeSet(flags, { ...wait, file, overwrite }));
    const info = verify ? await verifyFile(file, wait) : await take(flags, { ...wait, file, overwrite });
    const files = verify || locationOf(flags).storage !== undefined ? await verifyTaskFiles(file, info) : null;
    const lines = [describeFile(file, info, verify)];
    if (files?.backlog !== undefined)
      lines.push(`${files.backlog.file} holds the backlog of ${files.backlog.tasks} tasks; keep the files together`);
    if (files?.ended !== undefined) lines.push(`${files.ended.file} holds ${files.ended.tasks} ended tasks`);
    if (files?.checkpoints !== undefined)
      lines.push(`${files.checkpoints.file} holds ${files.checkpoints.count} checkpoints`);
    console.log(flags.json === true ? JSON.stringify({ ok: true, file, ...info, ...files }) : lines.join("\n"));
    return 0;
  });
}

async function verifyFile(file: string, wait: ProgressOptions): Promise<BackupInfo> {
  using operation = beginOperation("the check of a backup", wait, []);
  const { info, image } = await loadBackup(file, operation);
  await assertTaskFilesPresent(file, info, image);
  return info;
}

function describeFile(file: string, info: BackupInfo, wasVerified: boolean): string {
  return `${file} ${wasVerified ? "is intact, and holds" : "now holds"} ${describeBackup(info)}`;
}

function take(flags: Flags, options: BackupFileOptions): Promise<BackupInfo> {
  return withSource(flags, options, async ({ takeLog, defaultLog, howToSaveMore }) => {
    const remedy = flags.log === undefined ? await howToSaveMore() : null;
    if (remedy !== null)
      throw new UsageError(`this backup would lack ${remedy}, or give --log NAME to save only that log`, USAGE);
    return await takeLog(givenLog(flags) ?? (await defaultLog()), options);
  });
}

function takeSet(flags: Flags, options: BackupFileOptions): Promise<SavedBackup[]> {
  if (flags.all === true && locationOf(flags).storage !== undefined)
    throw new UsageError("--all cannot save an application on PostgreSQL, which is in tables; use pg_dump", USAGE);
  const prefix = flags.all === true ? null : actorPrefixOf(flags);
  return withSource(flags, options, async (source) => {
    const set = prefix === null ? await everythingIn(source, flags) : { index: catalogLog(prefix), actors: prefix };
    return backupSet(set, source, options);
  });
}

/** The root's log lists the set, so that a restore completes it last. */
async function everythingIn({ logs, defaultLog }: Source, flags: Flags): Promise<LogSet> {
  if (logs === undefined) return { index: givenLog(flags) ?? (await defaultLog()), actors: DEFAULT_PREFIX };
  const root = logs.find((log) => !log.startsWith(`${DEFAULT_PREFIX}.`));
  return { index: flags.log ?? root ?? CATALOG, others: logs };
}

function checkSet(flags: Flags, dir: string, wait: ProgressOptions): Promise<SavedBackup[]> {
  return verifySet(dir, flags.actors === true ? [catalogLog(actorPrefixOf(flags))] : [], wait);
}

function printSet({ json, verify = false }: Flags, backups: readonly SavedBackup[]): 0 {
  warnOfUnlistedSets(backups);
  const lines = backups.map((each) => describeFile(each.file, each, verify));
  console.log(json === true ? JSON.stringify({ ok: true, backups }) : lines.join("\n"));
  return 0;
}

function givenLog(flags: Flags): string | undefined {
  return flags.log ?? (locationOf(flags).storage === undefined ? environment("FRACTAL_TREE_ROOT") : undefined);
}

function actorPrefixOf({ log = DEFAULT_PREFIX }: Flags): string {
  assertToken("--log", log);
  return log;
}

function locationOf(flags: Flags): LogLocation {
  return logLocationOf(flags, Object.keys(JET_STREAM_OPTIONS), USAGE);
}

/** Runs `work` with the database, the folder or the connection that the flags name. */
async function withSource<Result>(
  flags: Flags,
  wait: ProgressOptions,
  work: (source: Source) => Promise<Result>,
): Promise<Result> {
  const { dir, storage } = locationOf(flags);
  if (dir !== undefined) return work(await folderSource(dir, flags, wait));
  if (storage !== undefined) return withStoredLogs(storage, { actors: flags.actors, usage: USAGE }, work);
  using operation = beginOperation("the backup", pickWait(wait), []);
  const engine = engineOf(flags.engine, USAGE);
  await using transport = await openTransport(flags, USAGE);
  return await work(
    engine === "raft" ? raftSource(transport, operation) : jetStreamSource(transport, flags, operation),
  );
}

function pickWait({ timeoutMs, signal, onProgress }: ProgressOptions): ProgressOptions {
  return present({ timeoutMs, signal, onProgress });
}

function raftSource(transport: Transport, { deadline: { signal } }: Operation): Source {
  return {
    takeLog: (name, options) => {
      assertPath("--log", name);
      return backupRaftLog(name, { ...options, transport });
    },
    savesInTurn: true,
    defaultLog: async () => transport.tree,
    howToSaveMore: async () => {
      const members = await raftOperator(transport).status({ signal, timeoutMs: RAFT_STATUS_MS });
      return members.some(({ logs }) => Object.hasOwn(logs, CATALOG)) ? GIVE_ALL : null;
    },
  };
}

function jetStreamSource(transport: Transport, flags: Flags, operation: Operation): Source {
  const source = new JetStreamSource(transport, jetStreamAddressOf(flags), operation);
  return {
    takeLog: source.takeLog,
    readSet: (set) => source.readSet(set),
    defaultLog: async () => transport.tree,
    // A user who may read only the root's log belongs to a tree without actors.
    howToSaveMore: async () => ((await source.endOf(CATALOG).catch(zeroIfDenied)) > 0 ? GIVE_ALL : null),
  };
}

function zeroIfDenied(error: unknown): 0 {
  if (permissionErrorIn(propertyOf(error, "cause")) === undefined) throw error;
  return 0;
}

/** Reads the folder once, so that all its logs are saved as of the same moment. */
async function folderSource(dir: string, flags: Flags, { timeoutMs, signal }: ProgressOptions): Promise<Source> {
  rejectFlags(flags, Object.keys(JET_STREAM_OPTIONS), "with --dir", USAGE);
  if (flags.engine !== "raft") rejectFlags(flags, ["engine"], "with --dir, which reads a Raft folder", USAGE);
  const wait = { clock: realClock, what: `the read of ${dir}` };
  const contents = await withDeadline(present({ timeoutMs, signal }), wait, () => readFolder(dir));
  const logs = logNamesOf(contents);
  return {
    takeLog: (name, options) => backupFolderLog(contents, name, options),
    defaultLog: async () => flags.tree ?? onlyLogOf(logs, dir),
    howToSaveMore: async () => (logs.includes(CATALOG) ? GIVE_ALL : null),
    logs,
  };
}

function onlyLogOf(logs: readonly string[], dir: string): string {
  if (logs.length === 1) return logs[0] as string;
  throw new UsageError(`--all or --log is missing: ${dir} holds ${logs.length} logs (${listLogs(logs)})`, USAGE);
}
