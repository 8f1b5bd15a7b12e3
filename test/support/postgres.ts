/** A real PostgreSQL server for tests, reached by a socket in its own folder; each client is a `psql` process. */
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { SqlClient } from "../../src/services.js";
import { installed } from "./debian-package.js";

const DEBIAN = "/usr/lib/postgresql";

const HOW_TO = `PostgreSQL was not found. The tests in test/postgres need its programs: install them (Debian, Ubuntu: apt-get install postgresql).`;

/** The folder of its programs: `POSTGRES_BIN`, or those of Debian, which are installed where that is possible. */
export async function findPostgres(): Promise<string> {
  return process.env["POSTGRES_BIN"] ?? onDisk() ?? (await installed("postgresql", onDisk, HOW_TO));
}

function onDisk(): string | undefined {
  const folders = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, "bin")) : [];
  return folders.findLast((folder) => existsSync(join(folder, "initdb")));
}

export interface Postgres extends AsyncDisposable {
  /** Of its socket: `new PsqlClient(folder)` connects from any process. */
  readonly folder: string;
  /** For `pg`. */
  readonly connectionString: string;
  connect(): PsqlClient;
}

export async function startPostgres(programs: string): Promise<Postgres> {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-postgres-"));
  const user = serverUser();
  if (user.uid !== undefined) chownSync(folder, user.uid, user.gid ?? user.uid);
  const data = join(folder, "data");
  execFileSync(join(programs, "initdb"), ["-D", data, "-A", "trust", "-U", "test", "-N"], { ...user, stdio: "ignore" });
  const server = spawn(join(programs, "postgres"), ["-D", data, "-k", folder, "-c", "listen_addresses="], { ...user });
  for await (const line of createInterface({ input: server.stderr })) if (line.includes("is ready to accept")) break;
  server.stderr.resume(); // a server whose log nobody reads stands still
  return {
    folder,
    connectionString: `postgresql://test@localhost/postgres?host=${folder}`,
    connect: () => new PsqlClient(folder),
    [Symbol.asyncDispose]: async () => {
      const exited = once(server, "exit");
      server.kill("SIGQUIT");
      await exited;
      rmSync(folder, { recursive: true });
    },
  };
}

/** PostgreSQL refuses to run as root. */
function serverUser(): { readonly uid?: number; readonly gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const idOf = (flag: string): number => Number(execFileSync("id", [flag, "postgres"], { encoding: "utf8" }));
  return { uid: idOf("-u"), gid: idOf("-g") };
}

const END = "-- end --";

/** One session. It takes numbers and texts as values. */
export class PsqlClient implements SqlClient {
  readonly #psql: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;

  constructor(folder: string) {
    this.#psql = spawn("psql", ["-h", folder, "-U", "test", "-d", "postgres", "-qAtX"]);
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
