/** `fractal-tree backup`: writes a copy of a running log to a file, or checks such a file. */
import { DEFAULT_PREFIX } from "../../actors/state/log/names.js";
import { backupLog, unknownLog } from "../../log/backup/backup.js";
import { type BackupFileOptions, loadBackup } from "../../log/backup/file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import { beginOperation, type ProgressOptions } from "../../log/backup/progress.js";
import { JetStreamApi, type JetStreamConnection } from "../../log/jet-stream-api.js";
import { jetStreamLog } from "../../nats.js";
import { assertPath, assertToken } from "../../protocol/path.js";
import { backupRaftLog, inspectRaftFolder } from "../../raft.js";
import { realClock } from "../../time/real-clock.js";
import { apiPrefixOf, type JetStreamAddress } from "../../transport/jet-stream-prefix.js";
import type { Transport } from "../../transport/transport.js";
import { CONNECTION_HELP, CONNECTION_OPTIONS, openTransport } from "../connection.js";
import { environment } from "../environment.js";
import { type Storage, STORAGE_HELP, STORAGE_OPTIONS } from "../storage.js";
import { parseArguments, UsageError } from "../usage.js";
import { backupActors, type TakeBackup, verifyActors, warnOfUnlistedSets } from "./actor-logs.js";
import { assertBacklogPresent, backlogFileOf, verifyBacklog } from "./backlog-file.js";
import { logStorageOf, withStoredLogs } from "./postgres.js";
import {
  COMMON_OPTIONS,
  describeBackup,
  engineOf,
  EXIT_CODES,
  FLAG,
  JET_STREAM_OPTIONS,
  jetStreamAddressOf,
  rejectFlags,
  runOperation,
  TEXT,
} from "./shared.js";

const USAGE =
  "usage: fractal-tree backup FILE (--storage URL | --tree NAME [--engine jetstream|raft] | --dir FOLDER | --verify) [options]";

const HELP = `${USAGE}

Writes a consistent, checksummed copy of a log to FILE while the log stays in service. Progress goes to stderr.
With --storage the copy has the tasks, schedules and keys, but no actors or workflows. The task backlog goes to
FILE.backlog. See docs/operations/backup.md.

  --engine NAME        FRACTAL_TREE_ENGINE     jetstream (default), or raft to ask a running member over NATS
  --dir FOLDER                                 reads a Raft folder instead, whether or not its member runs
  --log NAME           FRACTAL_TREE_ROOT       the log, named after its root. Default: the tree's name, or a folder's only log
  --actors                                     backs up the logs of durable actors instead. FILE is then a folder, which
                                               gets one file for each log, and --log is their prefix. Default: actors
  --domain NAME, --api-prefix SUBJECT          the JetStream domain or API prefix
  --overwrite                                  replaces FILE if it exists
  --verify                                     checks and describes FILE, or with --actors the whole set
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
  actors: FLAG,
  overwrite: FLAG,
  verify: FLAG,
};

type Flags = ReturnType<typeof parseArguments<typeof OPTIONS>>["flags"];

/** Resolves to the exit code. @throws UsageError, Error */
export async function backup(args: readonly string[]): Promise<number> {
  const { flags, words } = parseArguments(args, OPTIONS, { usage: USAGE, wordsMax: 1 });
  if (flags.help === true) {
    console.log(HELP);
    return 0;
  }
  const [file] = words;
  if (file === undefined) throw new UsageError("the name of the backup file is missing", USAGE);
  return runOperation(flags, USAGE, async (wait) => {
    const { verify = false, overwrite = false } = flags;
    if (flags.actors === true) return takeActors(flags, { ...wait, file, overwrite });
    const info = verify ? await verifyFile(file, wait) : await take(flags, { ...wait, file, overwrite });
    const tasks = verify || storageIn(flags) !== undefined ? await verifyBacklog(file, info) : null;
    const backlog = tasks === null ? undefined : { file: backlogFileOf(file), tasks };
    const lines = [describeFile(file, info, verify)];
    if (backlog !== undefined)
      lines.push(`${backlog.file} holds the backlog of ${tasks} tasks; keep the files together`);
    console.log(flags.json === true ? JSON.stringify({ ok: true, file, ...info, backlog }) : lines.join("\n"));
    return 0;
  });
}

async function verifyFile(file: string, wait: ProgressOptions): Promise<BackupInfo> {
  using operation = beginOperation("the check of a backup", wait, []);
  const { info, image } = await loadBackup(file, operation);
  assertBacklogPresent(file, image);
  return info;
}

function describeFile(file: string, info: BackupInfo, wasVerified: boolean): string {
  return `${file} ${wasVerified ? "is intact, and holds" : "now holds"} ${describeBackup(info)}`;
}

function take(flags: Flags, options: BackupFileOptions): Promise<BackupInfo> {
  const { log = storageIn(flags) === undefined ? environment("FRACTAL_TREE_ROOT") : undefined } = flags;
  return withSource(flags, async (takeLog, defaultLog) => takeLog(log ?? (await defaultLog()), options));
}

async function takeActors(flags: Flags, options: BackupFileOptions): Promise<0> {
  const { log: prefix = DEFAULT_PREFIX, verify = false } = flags;
  const { file, overwrite: _, ...wait } = options;
  assertToken("--log", prefix);
  const backups = verify
    ? await verifyActors(prefix, file, wait)
    : await withSource(flags, (takeLog) => backupActors(prefix, takeLog, options));
  warnOfUnlistedSets(backups);
  const lines = backups.map((each) => describeFile(each.file, each, verify));
  console.log(flags.json === true ? JSON.stringify({ ok: true, backups }) : lines.join("\n"));
  return 0;
}

function storageIn(flags: Flags): Storage | undefined {
  return logStorageOf(flags, Object.keys(JET_STREAM_OPTIONS), USAGE);
}

/** Runs `work` with the database, the folder or the connection that the flags name. */
async function withSource<Result>(
  flags: Flags,
  work: (takeLog: TakeBackup, defaultLog: () => Promise<string>) => Promise<Result>,
): Promise<Result> {
  const { dir, actors } = flags;
  const storage = storageIn(flags);
  if (storage !== undefined) return withStoredLogs(storage, { actors, usage: USAGE }, work);
  if (dir !== undefined) {
    rejectFlags(flags, Object.keys(JET_STREAM_OPTIONS), "with --dir", USAGE);
    if (flags.engine !== "raft") rejectFlags(flags, ["engine"], "with --dir, which reads a Raft folder", USAGE);
    const fromFolder: TakeBackup = (name, options) => backupRaftLog(name, { ...options, dir });
    return work(fromFolder, async () => flags.tree ?? (await onlyLogIn(dir)));
  }
  const engine = engineOf(flags.engine, USAGE);
  await using transport = await openTransport(flags, USAGE);
  const overNats: TakeBackup = async (name, options) => {
    assertPath("--log", name);
    if (engine === "raft") return backupRaftLog(name, { ...options, transport });
    const address = jetStreamAddressOf(flags);
    const jetStream = jetStreamLog(transport, address);
    await assertStreamExists(transport, name, address);
    return backupLog(name, { ...options, log: jetStream });
  };
  return await work(overNats, async () => transport.tree);
}

async function onlyLogIn(dir: string): Promise<string> {
  const names = (await inspectRaftFolder(dir)).logs.map(({ name }) => name);
  if (names.length === 1) return names[0] as string;
  throw new UsageError(`--log is missing: ${dir} holds ${names.length} logs (${names.slice(0, 20).join(", ")})`, USAGE);
}

/** Opening a missing log would create its stream, without the options that its root is going to ask for. */
async function assertStreamExists(transport: Transport, name: string, address: JetStreamAddress): Promise<void> {
  const { connection } = transport as Transport & { readonly connection: JetStreamConnection };
  const apiPrefix = apiPrefixOf(address);
  const api = new JetStreamApi({ name, transport, connection, apiPrefix, clock: realClock, random: Math.random });
  // The backup itself waits out a temporary failure, and reports a lasting one.
  if ((await api.inspect().catch(() => "unknown")) === null) throw unknownLog(name);
}
