/** Every stored format: how a release writes it into a folder, and how another release checks that it opens whole. */
import assert from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Client } from "pg";
import type { Log } from "../../../src/index.js";
import type { Workflows } from "../../../src/workflows.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { TIMER_MS } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { finishActors, writeActors } from "./stored-actors.js";
import { appInFolder, appInPostgres } from "./stored-app.js";
import { confinedBackup } from "./stored-confined-tasks.js";
import { crashedActorsInFolder } from "./stored-crashed-actors.js";
import { finishRuns, writeRuns } from "./stored-runs.js";
import { finishSagas, writeSagas } from "./stored-sagas.js";
import { finishSchedules, SCHEDULES_LOG, writeSchedules } from "./stored-schedules.js";
import { finishServices, ROOTS, writeServices } from "./stored-services.js";
import { signalSchemasInPostgres } from "./stored-signal-schemas.js";
import { taskStagesInPostgres } from "./stored-task-stages.js";

/** Frozen data, with the check that it opens whole and that its work can be finished. */
export interface StoredSample {
  /** How long after the data was written the wall clock must be for `check`. The default is 0. */
  readonly checkAfterMs?: number;
  /** `writtenIn` is where the folder was when it was written. */
  check(api: Release, folder: string, writtenIn: string): Promise<void>;
}

/** A sample that this build can write too. */
export interface StoredFormat extends StoredSample {
  write(api: Release, folder: string): Promise<void>;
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
export function relocated(log: Log, from: string, to: string): Log {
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

const postgres: StoredFormat = {
  write: (api, folder) =>
    writeDump(folder, (database) =>
      withDatabase(api, database, async (flows, client) => {
        await writeRuns(api, flows);
        await client.query(api.GUARD_TABLE);
        await api.guardTransaction(client, "stock", 42);
      }),
    ),
  check: async (api, folder) =>
    withDatabase(api, await loadDump(folder), async (flows, client) => {
      await finishRuns(flows);
      await client.query(api.GUARD_TABLE);
      await assert.rejects(api.guardTransaction(client, "stock", 41), { code: "STALE_TOKEN" });
      await api.guardTransaction(client, "stock", 42);
    }),
};

const sagasInPostgres: StoredFormat = {
  checkAfterMs: TIMER_MS,
  write: (api, folder) =>
    writeDump(folder, (database) => withDatabase(api, database, (flows) => writeSagas(api, flows))),
  check: async (api, folder) => withDatabase(api, await loadDump(folder), finishSagas),
};

function schedulesOn(withLog: WithLog): StoredFormat {
  return {
    checkAfterMs: TIMER_MS,
    write: (api, folder) => withLog(api, folder, (log) => writeSchedules(api, log)),
    check: (api, folder) => withLog(api, folder, (log) => finishSchedules(api, log)),
  };
}

const ACTOR_SHARDS = 2;

async function withLogActors(api: Release, log: Log, job: typeof writeActors): Promise<void> {
  await using state = api.logActors(log, { shards: ACTOR_SHARDS });
  await job(api, state);
}

function actorsOn(withLog: WithLog): StoredFormat {
  return {
    checkAfterMs: TIMER_MS,
    write: (api, folder) => withLog(api, folder, (log) => withLogActors(api, log, writeActors)),
    check: (api, folder) => withLog(api, folder, (log) => withLogActors(api, log, finishActors)),
  };
}

const actorsInPostgres: StoredFormat = {
  checkAfterMs: TIMER_MS,
  write: (api, folder) =>
    writeDump(folder, async (connectionString) => {
      await using state = api.postgresActors({ connectionString, shards: ACTOR_SHARDS });
      await writeActors(api, state);
    }),
  async check(api, folder) {
    await using state = api.postgresActors({ connectionString: await loadDump(folder) });
    await finishActors(api, state);
  },
};

const MEMBER = { member: "a", members: ["a"] };

/** Backup files of schedules and actors, and the folder of a Raft cluster with an id that was restored from one. */
const backups: StoredFormat = {
  checkAfterMs: TIMER_MS,
  async write(api, folder) {
    await using source = await dataFolder();
    const fileOf = (name: string): string => join(folder, `${name}.backup`);
    await withRaft(api, source.path, async (log) => {
      await writeSchedules(api, log);
      await withLogActors(api, log, writeActors);
      const actorLogs = api.actorLogNames(["order", "ledger"], { shards: ACTOR_SHARDS });
      for (const name of [SCHEDULES_LOG, ...actorLogs]) await api.backupLog(name, { log, file: fileOf(name) });
    });
    const { cluster } = await api.restoreRaftFolder(fileOf(SCHEDULES_LOG), { dir: join(folder, "member"), ...MEMBER });
    await writeFile(join(folder, "cluster"), cluster ?? assert.fail("the restored cluster has no id"));
  },
  async check(api, folder) {
    const files = (await readdir(folder)).filter((name) => name.endsWith(".backup")).map((name) => join(folder, name));
    await api.restoreRaftFolder(files, { dir: join(folder, "raft") });
    await withRaft(api, folder, async (log) => {
      await finishSchedules(api, log);
      await withLogActors(api, log, finishActors);
    });
    const cluster = await readFile(join(folder, "cluster"), "utf8");
    await using log = api.raftLog({
      dir: join(folder, "member"),
      cluster,
      transport: api.memoryTransport(),
      ...MEMBER,
    });
    await finishSchedules(api, log);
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

/** The keys name the archives in frozen-actors. */
export const ACTOR_FORMATS = { raft: actorsOn(withRaft), postgres: actorsInPostgres } as const;

/** The keys name the frozen archives. A sample must fit every release that has its archive, so new features get new samples. */
export const STORED_FORMATS: Readonly<Record<string, StoredFormat>> = {
  raft: servicesOn(withRaft),
  jetstream: servicesOn(withJetStream),
  postgres,
  "guard-files": guardFiles,
  "actors-raft": ACTOR_FORMATS.raft,
  "actors-jetstream": actorsOn(withJetStream),
  "actors-postgres": ACTOR_FORMATS.postgres,
  "schedules-raft": schedulesOn(withRaft),
  "schedules-jetstream": schedulesOn(withJetStream),
  "sagas-postgres": sagasInPostgres,
  backups,
  "app-folder": appInFolder,
  "app-postgres": appInPostgres,
  "task-stages": taskStagesInPostgres,
  "crashed-actors": crashedActorsInFolder,
  "confined-backup": confinedBackup,
  "signal-schemas": signalSchemasInPostgres,
};

/** When and where a frozen archive was written; it holds this as `origin.json`. */
export interface Origin {
  readonly atMs: number;
  readonly folder: string;
}

export async function originOf(folder: string): Promise<Origin> {
  return JSON.parse(await readFile(join(folder, "origin.json"), "utf8")) as Origin;
}
