/** The storages of the application's chaos run: their faults, their backups and their restores. */
import { execFile } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { type PgBouncer, startPgBouncer } from "../../support/servers/pgbouncer.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { MovableAddress, queryOnce, startReplica } from "../../support/servers/postgres-replica.js";
import { postgresOn } from "../../support/servers/servers-on-hosts.js";
import { COMMITS_TABLE, EFFECTS_TABLE } from "./application.js";
import { ManagedDatabase } from "./managed-database.js";
import { DATABASE_HOST, type Network } from "./network.js";
import { type AppPlan, between, pick, type Random } from "./plan.js";

const run = promisify(execFile);

export interface Storage extends AsyncDisposable {
  /** The option `storage` of the replicas. */
  readonly address: string;
  /** Names the procedure of `backUp`. */
  readonly backupMethod: string;
  /** Saves the storage while the replicas run. */
  backUp(): Promise<void>;
  /** Replaces the data by the backup. No replica may run. */
  restore(): Promise<void>;
}

/** The replicas' role is no superuser, because connection limits do not apply to those. */
const ROLE = "shop";
/** The role that `ROLE` takes in some runs. */
const OWNER = "shop_owner";
const SESSIONS = `select pg_terminate_backend(pid) from pg_stat_activity where usename = '${ROLE}'`;

export class Database implements Storage {
  readonly backupMethod = "pg_dump";
  /** Only in a run with `--cloud`. */
  managed: ManagedDatabase | null = null;
  readonly #programs: string;
  readonly #dump: string;
  readonly #address = new MovableAddress();
  readonly #ownAddresses = new Map<string, MovableAddress>();
  readonly #url: string;
  #primary: Postgres;
  #former: Postgres | null = null;

  static async start(folder: string, network: Network | null, plan: AppPlan): Promise<Database> {
    const programs = await findPostgres();
    const server = await (network === null ? startPostgres(programs) : postgresOn(network.hosts, DATABASE_HOST));
    const database = new Database(programs, server, folder);
    await database.#query(`create role ${OWNER}; grant all on database postgres to ${OWNER}`);
    await database.#query(`create role ${ROLE} login in role ${OWNER}`);
    await database.#query(`${EFFECTS_TABLE}; ${COMMITS_TABLE}; grant all on effects, commits to ${OWNER}`);
    if (plan.setsRole === true) await database.#query(`alter role ${ROLE} set role ${OWNER}`);
    if (plan.isCloud === true) database.managed = await ManagedDatabase.start(server, ROLE);
    return database;
  }

  private constructor(programs: string, primary: Postgres & { readonly url?: string }, folder: string) {
    this.#programs = programs;
    this.#primary = primary;
    this.#url = primary.url ?? this.#address.connectionString;
    this.#dump = join(folder, "backup.sql");
    this.#address.pointTo(primary);
  }

  get address(): string {
    return this.managed?.url ?? this.#url.replace("//test@", `//${ROLE}@`);
  }

  /** Gives a replica an address and a session name of its own, for `lockOut`. */
  addressFor(replica: string): string {
    const own = new MovableAddress();
    own.pointTo(this.#address);
    this.#ownAddresses.set(replica, own);
    return `${this.address.replace(this.#address.folder, own.folder)}&application_name=${replica}`;
  }

  /** Ends the sessions of one replica, and lets it open no new ones for a while. */
  async lockOut(replica: string, forMs: number): Promise<void> {
    const own = this.#ownAddresses.get(replica);
    own?.pointTo(null);
    await this.#query(`${SESSIONS} and application_name = '${replica}'`);
    await sleep(forMs);
    own?.pointTo(this.#address);
  }

  startPooler(): Promise<PgBouncer> {
    return startPgBouncer(this.#primary, undefined, ROLE);
  }

  /** Changes the process id that a replica has registered. A release that registers none is left alone. */
  async changeProcessId(from: number, to: number): Promise<void> {
    const update = `update fractal_tree.replicas set fingerprint = replace(fingerprint, '"pid":${from},', '"pid":${to},')`;
    await this.#query(`do $$ begin ${update}; exception when undefined_column then end $$`);
  }

  crash(downMs: number): Promise<void> {
    return this.#primary.restart(downMs);
  }

  async rejectWrites(forMs: number): Promise<void> {
    await setReadOnly(this.#primary, true);
    await sleep(forMs);
    await setReadOnly(this.#primary, false);
  }

  /** Ends the replicas' connections, and accepts only `limit` new ones for a while. */
  async limitConnections(limit: number, forMs: number): Promise<void> {
    await this.#query(`alter role ${ROLE} connection limit ${limit}`);
    await this.#query(SESSIONS);
    await sleep(forMs);
    await this.#query(`alter role ${ROLE} connection limit -1`);
  }

  /** Moves the address to a complete copy. The old server stays up, read-only, and keeps its idle connections. */
  async move(): Promise<void> {
    const old = this.#primary;
    await setReadOnly(old, true);
    // A transaction that began before the change could still write.
    await this.#query(`select pg_sleep(0.5); ${SESSIONS} and xact_start < clock_timestamp() - interval '0.3 s'`);
    const copy = await startReplica(this.#programs, old);
    await this.#former?.[Symbol.asyncDispose]();
    this.#former = old;
    this.#primary = copy;
    await copy.promote();
    await setReadOnly(copy, false);
    this.#address.pointTo(copy);
  }

  async backUp(): Promise<void> {
    await run(join(this.#programs, "pg_dump"), ["--file", this.#dump, this.#primary.connectionString]);
  }

  async restore(): Promise<void> {
    await this.#query("drop schema fractal_tree cascade; drop table effects, commits");
    const options = ["-qX", "--single-transaction", "--set", "ON_ERROR_STOP=1", "--file", this.#dump];
    await run(join(this.#programs, "psql"), [...options, this.#primary.connectionString]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.managed?.[Symbol.asyncDispose]();
    await Promise.all([this.#primary[Symbol.asyncDispose](), this.#former?.[Symbol.asyncDispose]()]);
    for (const address of [this.#address, ...this.#ownAddresses.values()]) address[Symbol.dispose]();
    await rm(this.#dump, { force: true });
  }

  async #query(text: string): Promise<void> {
    await queryOnce(this.#primary, text);
  }
}

async function setReadOnly(server: Postgres, isReadOnly: boolean): Promise<void> {
  await queryOnce(server, `alter system set default_transaction_read_only = ${isReadOnly}`);
  await queryOnce(server, "select pg_reload_conf()");
}

/** A backup in two commands leaves parts of different ages. Half of the runs use the one command that saves everything. */
const FOLDER_BACKUPS = ["all", "actors, then log", "all", "log, then actors"] as const;

export class Folder implements Storage {
  readonly backupMethod: (typeof FOLDER_BACKUPS)[number];
  readonly #command: string;
  readonly #data: string;
  readonly #saved: string;
  readonly #gapMs: number;

  constructor(programs: string, folder: string, random: Random) {
    this.backupMethod = pick(random, FOLDER_BACKUPS);
    this.#command = join(programs, "dist/src/cli/main.js");
    this.#data = join(folder, "data");
    this.#saved = join(folder, "saved");
    this.#gapMs = between(random, 0, 2_000);
  }

  get address(): string {
    return `file:${this.#data}`;
  }

  async backUp(): Promise<void> {
    if (this.backupMethod === "all") return this.#run("backup", this.#saved, "--all");
    const actors = [this.#saved, "--actors"];
    const log = [`${this.#saved}.backup`, "--log", "shop"];
    for (const part of this.backupMethod === "actors, then log" ? [actors, log] : [log, actors]) {
      await this.#run("backup", ...part);
      await sleep(this.#gapMs);
    }
  }

  async restore(): Promise<void> {
    await rm(this.#data, { recursive: true });
    const log = this.backupMethod === "all" ? [] : [`${this.#saved}.backup`];
    await this.#run("restore", this.#saved, ...log);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const path of [this.#data, this.#saved, `${this.#saved}.backup`])
      await rm(path, { recursive: true, force: true });
  }

  async #run(...args: string[]): Promise<void> {
    await run(process.execPath, [this.#command, ...args, "--dir", this.#data]);
  }
}

/** One server. A restore loads the backup into a new one. */
export class JetStream implements Storage {
  readonly address = "jetstream";
  readonly backupMethod = "all";
  readonly #command: string;
  readonly #saved: string;
  #server: NatsServer;

  static async start(programs: string, folder: string): Promise<JetStream> {
    return new JetStream(programs, folder, await startNatsServer({ jetstream: true }));
  }

  private constructor(programs: string, folder: string, server: NatsServer) {
    this.#command = join(programs, "dist/src/cli/main.js");
    this.#saved = join(folder, "saved");
    this.#server = server;
  }

  get url(): string {
    return this.#server.url;
  }

  backUp(): Promise<void> {
    return this.#run("backup", this.#saved, "--all");
  }

  async restore(): Promise<void> {
    await this.#server.stop();
    this.#server = await startNatsServer({ jetstream: true });
    await this.#run("restore", this.#saved);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.stop();
    await rm(this.#saved, { recursive: true, force: true });
  }

  async #run(...args: string[]): Promise<void> {
    await run(process.execPath, [this.#command, ...args, "--tree", "shop", "--servers", this.url]);
  }
}
