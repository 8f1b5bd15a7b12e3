/** Makes a test server behave like a managed one: it has a TCP endpoint, asks for a password, and can become slow. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { signalChild } from "../../support/servers/nats-server.js";
import { findPostgres, type Postgres } from "../../support/servers/postgres.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import { startTcpProxy, type TcpProxy } from "../../support/servers/tcp-proxy.js";

const PASSWORD = "first";
const POLL_MS = 50;

/** Resolves when a fault, or the observation of its aftermath, is over. */
type Observe = () => Promise<void>;

export class ManagedDatabase implements AsyncDisposable {
  readonly #server: Postgres;
  readonly #user: string;
  readonly #endpoint: TcpProxy;

  static async start(server: Postgres, user: string): Promise<ManagedDatabase> {
    const rules = join(server.folder, "data/pg_hba.conf");
    await writeFile(rules, `local all ${user} md5\n${await readFile(rules, "utf8")}`);
    await queryOnce(server, "select pg_reload_conf()");
    const database = new ManagedDatabase(server, user, await startTcpProxy(socketOf(server)));
    await database.#setPassword(PASSWORD);
    return database;
  }

  private constructor(server: Postgres, user: string, endpoint: TcpProxy) {
    this.#server = server;
    this.#user = user;
    this.#endpoint = endpoint;
  }

  get url(): string {
    return `postgresql://${this.#user}:${PASSWORD}@127.0.0.1:${this.#endpoint.port}/postgres`;
  }

  async endSessions(): Promise<void> {
    const sessions = `pg_stat_activity where usename = '${this.#user}'`;
    await queryOnce(this.#server, `select pg_terminate_backend(pid) from ${sessions}`);
  }

  async rejectLogins(forMs: number): Promise<void> {
    await this.#setPassword("rotated");
    await this.endSessions();
    await sleep(forMs);
    await this.#setPassword(PASSWORD);
  }

  /** The logins that begin within `forMs` stay unanswered until `afterwards` has resolved. */
  async ignoreLogins(forMs: number, afterwards: Observe): Promise<void> {
    using silent = await listen((socket) => socket.resume());
    this.#endpoint.moveTo(silent.port);
    await this.endSessions();
    await sleep(forMs);
    this.#endpoint.moveTo(socketOf(this.#server));
    await afterwards();
  }

  /** The open connections lose their sessions, and stay open and silent. New ones work. */
  async failOverSilently(meanwhile: Observe): Promise<void> {
    this.#endpoint.freeze();
    await Promise.all([this.endSessions(), meanwhile()]).finally(() => this.#endpoint.resume());
  }

  /** Adds a synchronous standby whose confirmations are late. Reads stay fast. */
  async delayCommits(commitMs: number, meanwhile: Observe): Promise<void> {
    let delayMs = 0;
    using link = await listen((standby) => {
      const primary = connect(socketOf(this.#server)).on("error", () => {});
      primary.pipe(standby);
      standby.on("data", (bytes) => setTimeout(() => primary.write(bytes), delayMs));
      standby.on("close", () => primary.destroy());
    });
    const folder = await mkdtemp(join(this.#server.folder, "wal-"));
    const args = ["-h", "127.0.0.1", "-p", `${link.port}`, "-U", "test", "-D", folder, "--synchronous", "--no-loop"];
    const receiver = spawn(join(await findPostgres(), "pg_receivewal"), args, { stdio: "ignore" });
    try {
      while (
        (await queryOnce(this.#server, "select from pg_stat_replication where state = 'streaming'")).length === 0
      ) {
        if (receiver.exitCode !== null) throw new Error("the synchronous standby did not start");
        await sleep(POLL_MS);
      }
      delayMs = commitMs;
      await this.#setSynchronousStandbys("*");
      await meanwhile();
    } finally {
      await this.#setSynchronousStandbys("");
      await signalChild(receiver, "SIGKILL", true);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#endpoint.close();
  }

  async #setPassword(password: string): Promise<void> {
    await queryOnce(this.#server, `set password_encryption = md5; alter role ${this.#user} password '${password}'`);
  }

  async #setSynchronousStandbys(names: string): Promise<void> {
    await queryOnce(this.#server, `alter system set synchronous_standby_names = '${names}'`);
    await queryOnce(this.#server, "select pg_reload_conf()");
  }
}

function socketOf({ folder }: Postgres): string {
  return join(folder, ".s.PGSQL.5432");
}

async function listen(accept: (socket: Socket) => void): Promise<Disposable & { readonly port: number }> {
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => {});
    sockets.push(socket);
    accept(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
