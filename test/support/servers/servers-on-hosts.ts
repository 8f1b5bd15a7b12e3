/** PostgreSQL and a NATS cluster on test hosts. Declare them after their `Hosts`, so that they are disposed of first. */
import type { ChildProcess } from "node:child_process";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findNatsServer } from "./find-nats-server.js";
import type { Hosts } from "./hosts.js";
import type { NatsClusterOptions } from "./nats-cluster.js";
import { signalChild } from "./nats-server.js";
import { PATIENCE_MS } from "../patience.js";
import { emptyServerFolder, findPostgres, type Postgres, runPostgres } from "./postgres.js";

/** Programs on hosts connect to `url`. The test itself uses `connectionString`, a Unix socket that no cut affects. */
export async function postgresOn(hosts: Hosts, name: string): Promise<Postgres & { readonly url: string }> {
  const programs = await findPostgres();
  const folder = emptyServerFolder(programs);
  const address = hosts.address(name);
  appendFileSync(join(folder, "data/pg_hba.conf"), "host all all samenet trust\n");
  const server = await runPostgres(programs, folder, (program, args, options) =>
    hosts.spawn(name, [program, ...args, "-h", address], options),
  );
  return { ...server, url: `postgresql://test@${address}/postgres` };
}

export interface NatsOnHosts extends AsyncDisposable {
  /** The client addresses, in the order of the hosts' names. */
  readonly urls: readonly string[];
  /** Returns the folder of a server's JetStream data. */
  storeOf(name: string): string;
  /** Returns what a server has logged since its last start. */
  logOf(name: string): string;
  /** Starts a server that has ended, and resolves once it has joined the cluster. */
  start(name: string): Promise<void>;
  /** Sends the signal, SIGKILL by default, and resolves when the server has ended. */
  end(name: string, signal?: NodeJS.Signals): Promise<void>;
}

/** Starts one server on each of two or more hosts. A server has its host's name, and monitoring on port 8222. */
export async function natsClusterOn(
  hosts: Hosts,
  names: readonly string[],
  { jetstream = false, config = "" }: NatsClusterOptions = {},
): Promise<NatsOnHosts> {
  const program = await findNatsServer();
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-nats-"));
  const servers = new Map<string, ChildProcess>();
  const storeOf = (name: string): string => join(folder, name);
  const logFileOf = (name: string): string => join(folder, `${name}.log`);
  const logOf = (name: string): string => readFileSync(logFileOf(name), "utf8");
  const peersOf = (name: string): string[] => names.filter((each) => each !== name).map((each) => hosts.address(each));

  function configOf(name: string): string {
    const address = hosts.address(name);
    const routes = peersOf(name).map((peer) => `"nats://${peer}:6222"`);
    return `server_name: ${name}, listen: "${address}:4222", http: "${address}:8222", log_file: "${logFileOf(name)}"
cluster { name: test, listen: "${address}:6222", routes: [${routes.join(", ")}] }
${jetstream ? `jetstream { store_dir: "${storeOf(name)}" }` : ""}
${config}`;
  }

  async function untilLogged(some: readonly string[], pattern: RegExp): Promise<void> {
    for (const untilMs = Date.now() + PATIENCE_MS; Date.now() < untilMs; await sleep(50))
      if (some.some((name) => pattern.test(logOf(name)))) return;
    throw new Error(`${some.join(", ")} did not log ${pattern}:\n${some.map(logOf).join("\n")}`);
  }

  async function start(name: string): Promise<void> {
    const file = join(folder, `${name}.conf`);
    writeFileSync(file, configOf(name));
    writeFileSync(logFileOf(name), "");
    servers.set(name, hosts.spawn(name, [program, "-c", file]));
    await untilLogged([name], /Server is ready/);
    await untilLogged([name], /Route connection created/);
  }

  async function end(name: string, signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    await signalChild(servers.get(name) as ChildProcess, signal, true);
  }

  await Promise.all(names.map(start));
  for (const name of names)
    for (const peer of peersOf(name)) await untilLogged([name], new RegExp(`${peer}:.*Route connection created`));
  if (jetstream) await untilLogged(names, /new metadata leader/);
  return {
    urls: names.map((name) => `nats://${hosts.address(name)}:4222`),
    storeOf,
    logOf,
    start,
    end,
    [Symbol.asyncDispose]: async () => {
      await Promise.all(names.map((name) => end(name)));
      rmSync(folder, { recursive: true });
    },
  };
}
