/**
 * The tasks that are outside a log, in files beside its backup. `FILE.backlog` has the backlog and the inbox.
 * `FILE.tasks` has the records of ended tasks, if there are any; a root writes those of unfinished tasks again.
 * `FILE.checkpoints` has the checkpoints, if there are any.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import type { BackupInfo } from "../../log/backup/format.js";
import type { LogImage } from "../../log/backup/image.js";
import { migrate } from "../../base/postgres/migrations.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { BACKLOG_LEDGER } from "../../tasks/backlog/postgres-schema.js";
import { countBacklog } from "../../tasks/backlog/missing-backlog.js";
import { type Storage, withSession } from "../storage.js";
import { countRows, readHeader, restoreRows, saveRows, type TableFile, verifyRows } from "./table-file.js";

/** A file that was found beside a backup, and is intact. */
export interface SavedTasks {
  readonly file: string;
  readonly tasks: number;
}

export interface TaskFiles {
  readonly backlog: SavedTasks | undefined;
  readonly ended: SavedTasks | undefined;
  readonly checkpoints: { readonly file: string; readonly count: number } | undefined;
}

/** A file that exists only if it has rows, named by the field of the backlog's header that counts them. */
type OptionalPart = "records" | "checkpoints";

const STATEMENT_TIMEOUT_MS = 600_000;

function backlogFileOf(file: string): TableFile {
  return { path: `${file}.backlog`, tables: ["task_backlog", "task_inbox"], condition: "true" };
}

function optionalFileOf(file: string, part: OptionalPart): TableFile {
  if (part === "checkpoints")
    return { path: `${file}.checkpoints`, tables: ["task_checkpoints"], condition: "true", largeColumn: "value" };
  return { path: `${file}.tasks`, tables: ["task_records"], condition: "ended_ms is not null" };
}

/**
 * Runs `backUpLog`, and saves the tasks that belong to that backup. The root cannot write the tables while the log is
 * read, so their snapshot fits the log at any moment of that time.
 */
export async function withBacklog(
  storage: Storage,
  { log, file }: { readonly log: string; readonly file: string },
  backUpLog: () => Promise<BackupInfo>,
): Promise<BackupInfo> {
  const s = quotedSchema(storage.schema);
  const backlog = backlogFileOf(file);
  const ended = optionalFileOf(file, "records");
  const checkpointFile = optionalFileOf(file, "checkpoints");
  return await outsideSession(storage, async (session, outside) => {
    const flushed = await lockPosition(session, s, log);
    const info = await outside(backUpLog);
    if (flushed === undefined) {
      for (const { path } of [backlog, ended, checkpointFile]) await outside(() => rm(path, { force: true }));
      return info;
    }
    await session.query("rollback to savepoint locked");
    const header = { format: 1, backup: info.checksum, flushed };
    const rows = await countRows(session, s, backlog);
    const records = (await hasRecords(session, s)) ? await countRows(session, s, ended) : 0;
    const checkpoints = (await hasCheckpoints(session, s)) ? await countRows(session, s, checkpointFile) : 0;
    await outside(async () => {
      await saveRows(session, s, backlog, { ...header, rows, records, checkpoints });
      if (records === 0) await rm(ended.path, { force: true });
      else await saveRows(session, s, ended, { ...header, rows: records });
      if (checkpoints === 0) await rm(checkpointFile.path, { force: true });
      else await saveRows(session, s, checkpointFile, { ...header, rows: checkpoints });
    });
    return info;
  });
}

/** Returns undefined if the log has no backlog. */
async function lockPosition(session: SqlSession, s: string, log: string): Promise<number | undefined> {
  const table = `${s}.task_backlog_position`;
  if (!(await hasTable(session, table))) return undefined;
  await session.query(`begin isolation level repeatable read; savepoint locked; lock table ${table} in share mode`);
  const [position] = await queryJson<[string, number]>(
    session,
    `select json_build_array(log, flushed)::text as json from ${table}`,
  );
  if (position?.[0] === log) return position[1];
  // Until a root opens the backlog, it belongs to no log, but transactions may have added tasks.
  if (position === undefined && (await session.query(`select from ${s}.task_inbox limit 1`)).rows.length > 0) return 0;
  await session.query("rollback");
  return undefined;
}

/** In a schema of release 0.2.0, a table of that name is the user's, and lacks the trigger. */
async function hasRecords(session: SqlSession, s: string): Promise<boolean> {
  const statement = "select from pg_trigger where tgrelid = to_regclass($1) and tgfoid = to_regprocedure($2)";
  const { rows } = await session.query(statement, [`${s}.task_records`, `${s}.task_records_count()`]);
  return rows.length > 0;
}

/** In a schema of release 0.5.0, a table of that name is the user's. */
async function hasCheckpoints(session: SqlSession, s: string): Promise<boolean> {
  const { rows } = await session.query(`select from ${s}.${BACKLOG_LEDGER.table} where name = 'checkpoints'`);
  return rows.length > 0;
}

async function hasTable(session: SqlSession, table: string): Promise<boolean> {
  const [exists] = await queryJson(session, "select to_json(to_regclass($1) is not null)::text as json", [table]);
  return exists === true;
}

/** Reads the files beside a backup. @throws Error if one is damaged */
export async function verifyTaskFiles(file: string, { checksum }: BackupInfo): Promise<TaskFiles> {
  const verify = async (each: TableFile | undefined): Promise<SavedTasks | undefined> => {
    if (each === undefined || !existsSync(each.path)) return undefined;
    return { file: each.path, tasks: await verifyRows(each, checksum) };
  };
  const backlog = await verify(backlogFileOf(file));
  const ended = await verify(await optionalFileIn(file, "records", checksum));
  const found = await optionalFileIn(file, "checkpoints", checksum);
  const checkpoints = found && { file: found.path, count: await verifyRows(found, checksum) };
  return { backlog, ended, checkpoints };
}

/** A release that does not know a file leaves it in place when it overwrites a backup. Its header then counts no rows. */
async function optionalFileIn(file: string, part: OptionalPart, checksum: string): Promise<TableFile | undefined> {
  const found = optionalFileOf(file, part);
  return existsSync(found.path) && (await countIn(file, part, checksum)) !== 0 ? found : undefined;
}

/** Returns null if the backlog's file is missing. */
async function countIn(file: string, part: OptionalPart, checksum: string): Promise<number | null> {
  const backlog = backlogFileOf(file);
  return existsSync(backlog.path) ? ((await readHeader(backlog, checksum))[part] ?? 0) : null;
}

/** The log counts the tasks in its backlog, and the backlog's file counts the rows of the other files. @throws Error */
export async function assertTaskFilesPresent(file: string, { checksum }: BackupInfo, image: LogImage): Promise<void> {
  const advice = `put it beside ${file}, or restore with --partial to give those tasks up`;
  const backlog = backlogFileOf(file).path;
  const waiting = existsSync(backlog) ? 0 : countBacklog(image.tables);
  if (waiting > 0)
    throw new Error(
      `${backlog} is missing, and holds ${waiting} tasks of this backup; ${advice} (a root without a backlog then needs the option ignoreBacklog)`,
    );
  const ended = optionalFileOf(file, "records").path;
  const records = existsSync(ended) ? 0 : ((await countIn(file, "records", checksum)) ?? 0);
  if (records > 0) throw new Error(`${ended} is missing, and holds ${records} ended tasks of this backup; ${advice}`);
  const { path } = optionalFileOf(file, "checkpoints");
  const checkpoints = existsSync(path) ? 0 : ((await countIn(file, "checkpoints", checksum)) ?? 0);
  if (checkpoints > 0)
    throw new Error(
      `${path} is missing, and holds ${checkpoints} checkpoints of this backup; put it beside ${file}, or restore with --partial to let their work run again`,
    );
}

/**
 * Fills the empty tables in one transaction, from the files that exist: at least one. Does nothing if an interrupted
 * restore has filled them.
 */
export async function restoreBacklog(storage: Storage, file: string, info: BackupInfo, log: string): Promise<void> {
  const s = quotedSchema(storage.schema);
  const ended = await optionalFileIn(file, "records", info.checksum);
  const checkpoints = await optionalFileIn(file, "checkpoints", info.checksum);
  const files = [backlogFileOf(file), ended, checkpoints]
    .filter((each) => each !== undefined)
    .filter(({ path }) => existsSync(path));
  const { flushed } = await readHeader(files[0] as TableFile, info.checksum);
  const isRestored = await withSession(storage, STATEMENT_TIMEOUT_MS, async (session) => {
    await migrate(session, s, BACKLOG_LEDGER);
    await session.query("begin");
    const [isSame] = await queryJson<boolean>(
      session,
      `select to_json(log = $1 and flushed = $2)::text as json from ${s}.task_backlog_position`,
      [log, flushed],
    );
    if (isSame !== undefined) return isSame;
    await session.query(`insert into ${s}.task_backlog_position values (true, $1, $2)`, [log, flushed]);
    for (const each of files) await restoreRows(session, s, each, info.checksum);
    await session.query("commit");
    return true;
  });
  if (!isRestored)
    throw new Error(`the schema ${s} has a backlog already, so nothing was restored; give another --schema`);
}

/** As `withSession`, which takes every error for one of PostgreSQL. Those of work given to `outside` stay as they are. */
async function outsideSession<Result>(
  storage: Storage,
  work: (session: SqlSession, outside: <Value>(act: () => Promise<Value>) => Promise<Value>) => Promise<Result>,
): Promise<Result> {
  let own: { readonly error: unknown } | undefined;
  const outside = <Value>(act: () => Promise<Value>): Promise<Value> =>
    act().catch((error: unknown) => Promise.reject((own = { error }).error as Error));
  try {
    return await withSession(storage, STATEMENT_TIMEOUT_MS, (session) => work(session, outside));
  } catch (error) {
    throw own === undefined ? error : own.error;
  }
}
