/** A real streaming replica of a test server, and an address that can be moved from one server to another. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client } from "pg";
import { type Postgres, runPostgres, serverFolder, serverUser } from "./postgres.js";

export interface Replica extends Postgres {
  /** Ends the replication, so that the replica lacks every later commit. Needs PostgreSQL 13 or newer. */
  stopReceiving(): Promise<void>;
  /** Resolves once the replica has replayed what it received, and accepts writes. */
  promote(): Promise<void>;
}

/** Copies the primary, and resolves once the copy receives the primary's commits. */
export async function startReplica(programs: string, primary: Postgres): Promise<Replica> {
  const server = await runPostgres(programs, await copyOf(programs, primary));
  const untilReceivers = async (count: number, condition: string): Promise<void> => {
    while ((await queryOnce(server, `select from pg_stat_wal_receiver where ${condition}`)).length !== count)
      await sleep(20);
  };
  await untilReceivers(1, "status = 'streaming'");
  return {
    ...server,
    stopReceiving: async () => {
      // Pausing the replay would lose nothing, because a promotion first replays all that was received.
      await queryOnce(server, "alter system set primary_conninfo = ''");
      await queryOnce(server, "select pg_reload_conf()");
      await untilReceivers(0, "true");
    },
    promote: async () => {
      const [row] = await queryOnce<{ promoted: boolean }>(server, "select pg_promote() as promoted");
      if (row?.promoted !== true) throw new Error("the replica was not promoted within a minute");
    },
  };
}

async function copyOf(programs: string, primary: Postgres): Promise<string> {
  const folder = serverFolder();
  const source = ["-h", primary.folder, "-U", "test", "--checkpoint=fast"];
  const target = ["-D", join(folder, "data"), "--write-recovery-conf", "--no-sync"];
  try {
    await promisify(execFile)(join(programs, "pg_basebackup"), [...source, ...target], {
      ...serverUser(),
      cwd: folder,
    });
    return folder;
  } catch (error) {
    rmSync(folder, { recursive: true });
    throw error;
  }
}

/** Runs one statement on a connection of its own, and returns the rows. */
export async function queryOnce<Row extends object>(
  { connectionString }: Pick<Postgres, "connectionString">,
  text: string,
): Promise<Row[]> {
  const client = new Client({ connectionString }).on("error", () => {});
  await client.connect();
  try {
    return (await client.query(text)).rows as Row[];
  } finally {
    await client.end();
  }
}

/** Stands for the DNS name or virtual IP address that a failover moves. Open connections stay with their server. */
export class MovableAddress implements Disposable {
  readonly #parent = mkdtempSync(join(tmpdir(), "fractal-tree-address-"));
  /** Leads to the folder with the server's socket, so another address can point to this one. */
  readonly folder = join(this.#parent, "primary");
  readonly connectionString = `postgresql://test@localhost/postgres?host=${this.folder}`;

  /** With null, new connections fail. */
  pointTo(server: Pick<Postgres, "folder"> | null): void {
    rmSync(this.folder, { force: true });
    if (server !== null) symlinkSync(server.folder, this.folder);
  }

  [Symbol.dispose](): void {
    rmSync(this.#parent, { recursive: true });
  }
}
