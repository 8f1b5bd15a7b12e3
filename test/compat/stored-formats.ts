/** Every stored format: how a release writes it into a folder, and how another release checks that it opens whole. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Client } from "pg";
import type { Log } from "../../src/index.js";
import type { Workflows } from "../../src/workflows.js";
import { startNatsServer } from "../support/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import type { Release } from "./entry-points.js";
import { finishRuns, writeRuns } from "./stored-runs.js";
import { finishServices, ROOTS, writeServices } from "./stored-services.js";

export interface StoredFormat {
  write(api: Release, folder: string): Promise<void>;
  /** `writtenIn` is where the folder was when it was written. */
  check(api: Release, folder: string, writtenIn: string): Promise<void>;
}

/** Its path has the same length on every machine: see `relocated`. */
export async function dataFolder(): Promise<AsyncDisposable & { readonly path: string }> {
  const path = await mkdtemp("/tmp/fractal-tree-data-");
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

type WithLog = (api: Release, folder: string, job: (log: Log) => Promise<void>) => Promise<void>;

const withRaft: WithLog = async (api, folder, job) => {
  const log = api.raftLog({ dir: join(folder, "raft"), snapshotEvery: 50, checkpointBytes: 65_536 });
  await job(log).finally(() => log.close());
};

const withJetStream: WithLog = async (api, folder, job) => {
  await using server = await startNatsServer({ config: `jetstream { store_dir: "${folder}" }` });
  const transport = await api.connectNats({ servers: server.url, tree: "acme" });
  await job(api.jetStreamLog(transport)).finally(() => transport.close());
  await server.kill("SIGTERM");
};

/** Workstream groups store the absolute path of their target. This log reads the old folder's path as the new one's. */
function relocated(log: Log, from: string, to: string): Log {
  assert.equal(to.length, from.length);
  const moved = (bytes: Uint8Array): Uint8Array =>
    Buffer.from(Buffer.from(bytes).toString("latin1").replaceAll(from, to), "latin1");
  const { silenceMs, leaseMs, recordBytesMax, vouches = false } = log;
  const open: Log["open"] = (name, reader) =>
    log.open(name, {
      record: (bytes, sequence, author) => reader.record(moved(bytes), sequence, author),
      shortened: () => reader.shortened?.(),
      reconsider: () => reader.reconsider?.(),
      caughtUp: (doubtMs) => reader.caughtUp(doubtMs),
      reset: (reason) => reader.reset(reason),
      failed: (error) => reader.failed(error),
      get isHolder() {
        return reader.isHolder ?? false;
      },
    });
  return { silenceMs, leaseMs, recordBytesMax, vouches, open };
}

function servicesOn(withLog: WithLog): StoredFormat {
  return {
    write: (api, folder) =>
      withLog(api, folder, async (log) => {
        for (const root of ROOTS) await writeServices(api, { log, root, target: join(folder, root) });
      }),
    check: (api, folder, writtenIn) =>
      withLog(api, folder, async (stored) => {
        const log = relocated(stored, writtenIn, folder);
        for (const root of ROOTS) await finishServices(api, { log, root, target: join(folder, root) });
      }),
  };
}

type DatabaseJob = (flows: Workflows, client: Client) => Promise<void>;

async function withDatabase(api: Release, connectionString: string, job: DatabaseJob): Promise<void> {
  const state = api.postgresState({ connectionString });
  const client = new Client({ connectionString });
  await client.connect();
  await using node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  const flows = api.workflows(node, { state });
  try {
    await job(flows, client);
  } finally {
    await flows.close();
    await Promise.all([state.close(), client.end()]);
  }
}

async function postgresTool(name: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(join(await findPostgres(), name), args)).stdout;
}

const postgres: StoredFormat = {
  async write(api, folder) {
    await using server = await startPostgres(await findPostgres());
    await withDatabase(api, server.connectionString, async (flows, client) => {
      await writeRuns(api, flows);
      await client.query(api.GUARD_TABLE);
      await api.guardTransaction(client, "stock", 42);
    });
    const dump = await postgresTool("pg_dump", "--no-owner", "--no-privileges", server.connectionString);
    // Older versions of psql lack these commands and this setting.
    const portable = dump.replaceAll(/^(?:\\(?:un)?restrict|SET transaction_timeout) .*\n/gm, "");
    await writeFile(join(folder, "dump.sql"), portable);
  },
  async check(api, folder) {
    await using server = await startPostgres(await findPostgres());
    await postgresTool("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", join(folder, "dump.sql"), server.connectionString);
    await withDatabase(api, server.connectionString, async (flows, client) => {
      await finishRuns(flows);
      await client.query(api.GUARD_TABLE);
      await assert.rejects(api.guardTransaction(client, "stock", 41), { code: "STALE_TOKEN" });
      await api.guardTransaction(client, "stock", 42);
    });
  },
};

const guardFiles: StoredFormat = {
  async write(api, folder) {
    await api.writeGuarded(join(folder, "report"), "by 42", 42);
    await api.readGuarded(join(folder, "report"), 50);
  },
  async check(api, folder) {
    const file = join(folder, "report");
    assert.equal(String(await api.readGuarded(file)), "by 42");
    await assert.rejects(api.writeGuarded(file, "by 49", 49), { code: "STALE_TOKEN" });
    await api.writeGuarded(file, "by 51", 51);
    assert.equal(String(await api.readGuarded(file)), "by 51");
  },
};

/** The keys name the frozen archives. */
export const STORED_FORMATS: Readonly<Record<string, StoredFormat>> = {
  raft: servicesOn(withRaft),
  jetstream: servicesOn(withJetStream),
  postgres,
  "guard-files": guardFiles,
};

/** When and where a frozen archive was written; it holds this as `origin.json`. */
export interface Origin {
  readonly atMs: number;
  readonly folder: string;
}

export async function originOf(folder: string): Promise<Origin> {
  return JSON.parse(await readFile(join(folder, "origin.json"), "utf8")) as Origin;
}
