/** Shared by the cases about a database that restarts or moves. */
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import pg from "pg";
import { freePort, sleep } from "./kit.js";

export const logger = { debug() {}, info() {}, warn() {}, error() {} };

export async function until(holds: () => unknown, ms: number): Promise<boolean> {
  for (const endMs = Date.now() + ms; Date.now() < endMs; await sleep(50)) if (await holds()) return true;
  return false;
}

/** Makes a server reject writes, or take them again. Its connections stay open. */
export async function setReadOnly(connectionString: string, isReadOnly: boolean): Promise<void> {
  const client = new pg.Client(connectionString);
  await client.connect();
  await client.query("set default_transaction_read_only = off");
  await client.query(`alter system set default_transaction_read_only = ${isReadOnly}`);
  await client.query("select pg_reload_conf()");
  await client.end();
}

export function copyDatabase(from: string, to: string): void {
  const bin = process.env.POSTGRES_BIN ?? `/usr/lib/postgresql/${readdirSync("/usr/lib/postgresql").at(-1)}/bin`;
  const input = execFileSync(`${bin}/pg_dump`, ["-Fc", from], { maxBuffer: 1 << 26 });
  execFileSync(`${bin}/pg_restore`, ["-d", to], { input });
}

/** Works as a DNS name does: after `target` has changed, new connections go there, and open ones stay where they are. */
export async function movableAddress(target: number) {
  const port = await freePort();
  const open = new Set<Socket>();
  const address = {
    target,
    url: `postgresql://postgres@127.0.0.1:${port}/postgres`,
    cut: () => open.forEach((each) => each.destroy()),
  };
  createServer((client) => {
    const server = connect(address.target, "127.0.0.1");
    open.add(client);
    for (const [one, other] of [
      [client, server],
      [server, client],
    ] as const) {
      one
        .setNoDelay()
        .on("error", () => {})
        .on("close", () => (open.delete(one), other.destroy()))
        .pipe(other);
    }
  }).listen(port, "127.0.0.1");
  return address;
}
