/**
 * The backup of a task backlog: a second file beside the backup of its log, because it may exceed the memory.
 *
 * The file is gzip, whose checksum finds damage. Its first line is a `Header` as JSON. Each further line is the name of
 * a table, a space, and a row as JSON.
 */
import { createReadStream, createWriteStream, existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip, createGzip } from "node:zlib";
import { syncFolder } from "../../log/backup/atomic-file.js";
import type { BackupInfo } from "../../log/backup/format.js";
import type { LogImage } from "../../log/backup/image.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { migrate } from "../../base/postgres/migrations.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { BACKLOG_LEDGER } from "../../tasks/backlog/postgres-schema.js";
import { countBacklog } from "../../tasks/backlog/missing-backlog.js";
import { type Storage, withSession } from "../storage.js";

interface Header {
  readonly format: number;
  /** The checksum of the log's backup. */
  readonly backup: string;
  readonly flushed: number;
  /** How many rows follow. The first files of this format lack it. */
  readonly rows?: number;
}

const TABLES = ["task_backlog", "task_inbox"] as const;
const ROW = new RegExp(`^(${TABLES.join("|")}) \\{[^{}]*\\}$`);
const STATEMENT_TIMEOUT_MS = 600_000;
const FETCHED_ROWS = 200;
const INSERTED_BYTES = 1_048_576;

export function backlogFileOf(file: string): string {
  return `${file}.backlog`;
}

/**
 * Runs `backUpLog`, and saves the backlog that belongs to that backup. The root cannot write the table while the log
 * is read, so the table's snapshot fits the log at any moment of that time.
 */
export async function withBacklog(
  storage: Storage,
  { log, file }: { readonly log: string; readonly file: string },
  backUpLog: () => Promise<BackupInfo>,
): Promise<BackupInfo> {
  const s = quotedSchema(storage.schema);
  return await outsideSession(storage, async (session, outside) => {
    const flushed = await lockPosition(session, s, log);
    const info = await outside(backUpLog);
    if (flushed === undefined) await outside(() => rm(backlogFileOf(file), { force: true }));
    else {
      await session.query("rollback to savepoint locked");
      await outside(() =>
        writeLines(backlogFileOf(file), linesOf(session, s, { format: 1, backup: info.checksum, flushed })),
      );
    }
    return info;
  });
}

/** Returns undefined if the log has no backlog. */
async function lockPosition(session: SqlSession, s: string, log: string): Promise<number | undefined> {
  const table = `${s}.task_backlog_position`;
  const [exists] = await queryJson(session, "select to_json(to_regclass($1) is not null)::text as json", [table]);
  if (exists !== true) return undefined;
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

async function* linesOf(session: SqlSession, s: string, header: Header): AsyncIterable<string> {
  const total = TABLES.map((table) => `(select count(*) from ${s}.${table})`).join(" + ");
  const [count] = await queryJson<number>(session, `select (${total})::text as json`);
  yield `${JSON.stringify({ ...header, rows: count })}\n`;
  for (const table of TABLES) {
    await session.query(`declare ${table} no scroll cursor for select to_json(t)::text as json from ${s}.${table} t`);
    for (;;) {
      const { rows } = await session.query(`fetch ${FETCHED_ROWS} from ${table}`);
      if (rows.length === 0) break;
      yield rows.map((row) => `${table} ${(row as { readonly json: string }).json}\n`).join("");
    }
  }
}

async function writeLines(file: string, lines: AsyncIterable<string>): Promise<void> {
  const draft = `${file}.${process.pid}.tmp`;
  try {
    await pipeline(lines, createGzip({ level: 1 }), createWriteStream(draft, { mode: 0o600, flush: true }));
    await rename(draft, file);
  } finally {
    await rm(draft, { force: true });
  }
  await syncFolder(dirname(file));
}

/** Returns how many tasks the backlog beside a backup has; null if there is none. @throws Error if it is damaged */
export async function verifyBacklog(file: string, info: BackupInfo): Promise<number | null> {
  if (!existsSync(backlogFileOf(file))) return null;
  let count = -1;
  for await (const _ of readLines(file, info)) count += 1;
  return count;
}

/** The log counts the tasks in its backlog, so a backup knows that it needs the second file. @throws Error */
export function assertBacklogPresent(file: string, { tables }: LogImage): void {
  const count = existsSync(backlogFileOf(file)) ? 0 : countBacklog(tables);
  if (count === 0) return;
  const missing = `${backlogFileOf(file)} is missing, and holds ${count} tasks of this backup`;
  throw new Error(
    `${missing}; put it beside ${file}, or restore with --partial to give those tasks up (a root without a backlog then needs the option ignoreBacklog)`,
  );
}

/** Fills the empty tables in one transaction. Does nothing if an interrupted restore has filled them. */
export async function restoreBacklog(storage: Storage, file: string, info: BackupInfo, log: string): Promise<void> {
  const s = quotedSchema(storage.schema);
  await outsideSession(storage, async (session, outside) => {
    const lines = readLines(file, info);
    const { flushed } = JSON.parse(String((await outside(() => lines.next())).value)) as Header;
    await migrate(session, s, BACKLOG_LEDGER);
    await session.query("begin");
    const [isSame] = await queryJson<boolean>(
      session,
      `select to_json(log = $1 and flushed = $2)::text as json from ${s}.task_backlog_position`,
      [log, flushed],
    );
    if (isSame === undefined) {
      await session.query(`insert into ${s}.task_backlog_position values (true, $1, $2)`, [log, flushed]);
      await insertRows(session, s, lines);
      await session.query("commit");
    }
    await lines.return();
    const message = `the schema ${s} has a backlog already, so nothing was restored; give another --schema`;
    if (isSame === false) await outside(() => Promise.reject(new Error(message)));
  });
}

async function insertRows(session: SqlSession, s: string, lines: AsyncIterable<string>): Promise<void> {
  let batch: string[] = [];
  let bytes = 0;
  const insert = async (): Promise<void> => {
    for (const table of TABLES) {
      const rows = batch.filter((line) => line.startsWith(`${table} `)).map((line) => line.slice(table.length));
      const select = `select * from json_populate_recordset(null::${s}.${table}, $1::json)`;
      await session.query(`insert into ${s}.${table} overriding system value ${select}`, [`[${rows.join()}]`]);
    }
    [batch, bytes] = [[], 0];
  };
  for await (const line of lines) {
    batch.push(line);
    if ((bytes += line.length) > INSERTED_BYTES) await insert();
  }
  await insert();
}

/** Yields the header and then the rows. */
async function* readLines(file: string, { checksum }: BackupInfo): AsyncGenerator<string, void> {
  const path = backlogFileOf(file);
  let header: Header | undefined;
  let count = 0;
  try {
    for await (const line of unpackLines(path)) {
      if (header === undefined) header = parseHeader(line, checksum);
      else if (ROW.test(line)) count += 1;
      else throw new Error(`row ${count + 1} is damaged`);
      yield line;
    }
    if (header === undefined) throw new Error("it is empty");
    if (count !== (header.rows ?? count)) throw new Error(`it has ${count} rows, but was written with ${header.rows}`);
  } catch (error) {
    const isGzipError = codeOf(error).startsWith("Z_");
    const reason = isGzipError ? `it is damaged, cut off or unpacked (gzip: ${textOf(error)})` : textOf(error);
    throw new Error(`${path} cannot be used: ${reason}`, { cause: error });
  }
}

/** Yields the lines that are not blank, whatever their line endings are. */
async function* unpackLines(path: string): AsyncGenerator<string, void> {
  const text = createGunzip().setEncoding("utf8");
  // The loop gets the error.
  pipeline(createReadStream(path), text).catch(() => {});
  let rest = "";
  for await (const chunk of text) {
    const lines = (rest + String(chunk)).split(/[\r\n]/);
    rest = lines.pop() ?? "";
    yield* withoutBlanks(lines);
  }
  yield* withoutBlanks([rest]);
}

function withoutBlanks(lines: readonly string[]): readonly string[] {
  return lines.map((line) => line.trim()).filter((line) => line !== "");
}

function parseHeader(line: string, checksum: string): Header {
  if (!line.startsWith('{"format":')) throw new Error("it is not the backup of a backlog");
  const header = JSON.parse(line) as Header;
  if (header.format !== 1) throw new Error("a newer release has written it; update fractal-tree");
  if (header.backup !== checksum) throw new Error("it belongs to another backup");
  return header;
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
