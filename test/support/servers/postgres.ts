/** A real PostgreSQL server for tests, reached by a socket in its own folder; each client is a `psql` process. */
import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  execFileSync,
  spawn,
  type SpawnOptions,
  spawnSync,
} from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { SqlClient } from "../../../src/services.js";
import { signalChild } from "./nats-server.js";
import { requiredProgram } from "../required-programs.js";

/** The folder of PostgreSQL's programs: `POSTGRES_BIN`, the one on the `PATH`, or Debian's or Homebrew's. */
export function findPostgres(): Promise<string> {
  return requiredProgram("PostgreSQL");
}

export interface Postgres extends AsyncDisposable {
  /** The folder of its socket. */
  readonly folder: string;
  /** For `pg`. */
  readonly connectionString: string;
  connect(): PsqlClient;
  /** Ends the server without a checkpoint, as in a crash, and starts it again on the same data after `downMs`. */
  restart(downMs: number): Promise<void>;
  /** Ends the server without a checkpoint, and leaves it down until `restart`. */
  crash(): Promise<void>;
}

/** Names a folder that `initialize` has filled, for servers to copy. */
export const TEMPLATE_VARIABLE = "TEST_POSTGRES_TEMPLATE";

export async function startPostgres(programs: string): Promise<Postgres> {
  return await runPostgres(programs, emptyServerFolder(programs));
}

/** Makes a folder with the files of an empty server, for `runPostgres`. */
export function emptyServerFolder(programs: string): string {
  const folder = serverFolder();
  const template = process.env[TEMPLATE_VARIABLE];
  if (template === undefined) initialize(programs, folder);
  else execFileSync("/bin/cp", ["-pR", join(template, "data"), folder], serverUser());
  return folder;
}

/** Writes the files of an empty server to `folder/data`. */
export function initialize(programs: string, folder: string): void {
  const args = ["-D", join(folder, "data"), "-A", "trust", "-U", "test", "-N"];
  execFileSync(join(programs, "initdb"), args, { ...serverUser(), stdio: "ignore" });
}

/** Makes an empty folder that belongs to the server's user. */
export function serverFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-postgres-"));
  const user = serverUser();
  if (user.uid !== undefined) chownSync(folder, user.uid, user.gid ?? user.uid);
  return folder;
}

type Launch = (program: string, args: readonly string[], options: SpawnOptions) => ChildProcess;

/** Starts a server on the files in `folder/data`. Disposing of the server removes the folder. */
export async function runPostgres(programs: string, folder: string, launch: Launch = spawn): Promise<Postgres> {
  let server = await startServer(programs, folder, launch);
  let isStopped = false;
  return {
    folder,
    connectionString: `postgresql://test@localhost/postgres?host=${folder}`,
    connect: () => new PsqlClient(programs, folder),
    crash: () => quit(server),
    restart: async (downMs) => {
      await quit(server);
      await sleep(downMs);
      if (!isStopped) server = await startServer(programs, folder, launch);
      if (isStopped) await quit(server);
    },
    [Symbol.asyncDispose]: async () => {
      isStopped = true;
      await quit(server);
      rmSync(folder, { recursive: true });
    },
  };
}

async function startServer(programs: string, folder: string, launch: Launch): Promise<ChildProcess> {
  // The wait below is for an English message.
  const settings = ["-c", "listen_addresses=", "-c", "lc_messages=C"];
  const args = ["-D", join(folder, "data"), "-k", folder, ...settings];
  const server = launch(join(programs, "postgres"), args, serverUser());
  const log = server.stderr as Readable;
  for await (const line of createInterface({ input: log })) if (line.includes("is ready to accept")) break;
  log.resume(); // the server blocks if its log is not read
  return server;
}

function quit(server: ChildProcess): Promise<void> {
  return signalChild(server, "SIGQUIT", true);
}

/** PostgreSQL refuses to run as root. */
export function serverUser(): { readonly uid?: number; readonly gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const name = spawnSync("id", ["postgres"]).status === 0 ? "postgres" : "nobody";
  const idOf = (flag: string): number => Number(execFileSync("id", [flag, name], { encoding: "utf8" }));
  return { uid: idOf("-u"), gid: idOf("-g") };
}

const END = "-- end --";

/** One session. It takes numbers and texts as values. */
export class PsqlClient implements SqlClient {
  readonly #psql: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;

  constructor(programs: string, folder: string) {
    this.#psql = spawn(join(programs, "psql"), ["-h", folder, "-U", "test", "-d", "postgres", "-qAtX"]);
    this.#lines = createInterface({ input: this.#psql.stdout })[Symbol.asyncIterator]();
  }

  async query(text: string, values: readonly unknown[] = []): Promise<{ readonly rows: readonly string[] }> {
    const given = values.map((value) =>
      typeof value === "number" ? value : `'${String(value).replaceAll("'", "''")}'`,
    );
    const statement =
      values.length === 0 ? `${text};` : `prepare q as ${text}; execute q(${given.join(", ")}); deallocate q;`;
    this.#psql.stdin.write(`${statement}\n\\echo ${END}\n`);
    const rows: string[] = [];
    for (;;) {
      const { value, done } = await this.#lines.next();
      if (done === true || value === END) return { rows };
      rows.push(value);
    }
  }

  close(): void {
    this.#psql.stdin.end();
  }
}
