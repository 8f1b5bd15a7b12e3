/** Stores a database as `dump.sql` in a folder, and loads it again. The databases share one server, which `stopPostgres` ends. */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

let server: Promise<Postgres> | undefined;

export async function stopPostgres(): Promise<void> {
  const running = server;
  server = undefined; // The next test file in this process starts its own.
  await (await running)?.[Symbol.asyncDispose]();
}

async function postgresTool(name: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(join(await findPostgres(), name), args, { maxBuffer: Infinity })).stdout;
}

export async function emptyDatabase(): Promise<string> {
  server ??= findPostgres().then((programs) => startPostgres(programs));
  const url = new URL((await server).connectionString);
  const name = `sample_${crypto.randomUUID().replaceAll("-", "")}`;
  await postgresTool("psql", "-Xq", "-c", `create database ${name}`, url.href);
  url.pathname = name;
  return url.href;
}

/** Dumps what `fill` has written into an empty database. */
export async function writeDump(folder: string, fill: (connectionString: string) => Promise<void>): Promise<void> {
  const database = await emptyDatabase();
  await fill(database);
  const dump = await postgresTool("pg_dump", "--no-owner", "--no-privileges", database);
  // Older versions of psql lack these commands and this setting.
  const portable = dump.replaceAll(/^(?:\\(?:un)?restrict|SET transaction_timeout) .*\n/gm, "");
  await writeFile(join(folder, "dump.sql"), portable);
}

/** Loads the folder's dump into a new database, and returns its connection string. */
export async function loadDump(folder: string): Promise<string> {
  const database = await emptyDatabase();
  await postgresTool(
    "psql",
    "-Xq",
    "--single-transaction",
    "-v",
    "ON_ERROR_STOP=1",
    "-f",
    join(folder, "dump.sql"),
    database,
  );
  return database;
}
