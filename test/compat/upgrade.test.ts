/** The upgrade of an application from the last release of the former wire version, with work waiting. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Client } from "pg";
import { afterAll, assert, describe, expect, inject, onTestFinished, test } from "vitest";
import { UPGRADE_STEP } from "../../src/base/upgrade-step.js";
import { temporaryFolder } from "../package/user-shell.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { sample } from "../support/sample.js";
import { findPostgres } from "../support/servers/postgres.js";
import { emptyDatabase, loadDump, stopPostgres } from "./postgres-dumps.js";
import { FORMER_WIRE } from "./releases.js";
import { startProcess, type UpgradeProcess } from "./upgrade-processes.js";

afterAll(stopPostgres);

interface Storage {
  /** For `startApp`. */
  readonly options: { readonly storage: string; readonly nats?: string };
  /** Changes with every write. */
  contents(): Promise<unknown>;
  /** Takes a backup with the old release's tools, and restores it elsewhere. */
  copy(): Promise<Storage>;
}

async function newFolder(): Promise<string> {
  const made = await temporaryFolder();
  onTestFinished(() => made[Symbol.asyncDispose]());
  return made.folder;
}

async function dumpOf(database: string): Promise<string> {
  const dump = await promisify(execFile)(join(await findPostgres(), "pg_dump"), ["--no-owner", database]);
  return dump.stdout.replaceAll(/^\\(?:un)?restrict .*\n/gm, "");
}

async function query(connectionString: string, statement: string): Promise<unknown[]> {
  const client = new Client({ connectionString });
  await client.connect();
  return (await client.query(statement).finally(() => client.end())).rows;
}

async function postgres(given?: string): Promise<Storage> {
  const storage = given ?? (await emptyDatabase());
  return {
    options: { storage },
    contents: () => dumpOf(storage),
    async copy() {
      const saved = await newFolder();
      await writeFile(join(saved, "dump.sql"), await dumpOf(storage));
      return postgres(await loadDump(saved));
    },
  };
}

async function jetStream(): Promise<Storage> {
  const server = await startNatsServer({ jetstream: true });
  onTestFinished(() => server.stop());
  return {
    options: { storage: "jetstream", nats: server.url },
    async contents() {
      const report = await (await fetch(`${server.monitoringUrl}/jsz?streams=true`)).json();
      const [{ stream_detail: streams }] = report.account_details;
      return Object.fromEntries(
        streams.map(({ name, state }: { name: string; state: { last_seq: number } }) => [name, state.last_seq]),
      );
    },
    async copy() {
      const [tool, target] = await Promise.all([startProcess(FORMER_WIRE), jetStream()]);
      const files = await tool.ask("saveStreams", { nats: server.url, folder: await newFolder() });
      await tool.ask("restoreStreams", { nats: target.options.nats, files });
      await tool.stop();
      return target;
    },
  };
}

async function folder(): Promise<Storage> {
  const dir = await newFolder();
  return {
    options: { storage: `file:${dir}` },
    contents: () => readFile(join(dir, "wal"), "hex"),
    async copy() {
      const target = await folder();
      await cp(dir, target.options.storage.slice("file:".length), { recursive: true });
      return target;
    },
  };
}

async function startReplica(release: string, { options }: Storage, more = {}): Promise<UpgradeProcess> {
  const replica = await startProcess(release);
  await replica.ask("startReplica", { ...options, startTimeoutMs: PATIENCE_MS, ...more });
  return replica;
}

function runCommand({ options }: Storage, ...args: string[]) {
  const cli = join(inject("programs"), "dist/src/cli/main.js");
  return promisify(execFile)(process.execPath, [cli, ...args, "--storage", options.storage]);
}

const finished = (...ids: string[]): string[] => ids.map((id) => `${id}: receipt of ${id}`);

const STOPPED = [
  { name: "a folder", create: folder, tooNew: /has format 2, of a newer fractal-tree/ },
  { name: "PostgreSQL", create: postgres, tooNew: /was migrated by a newer release/ },
  { name: "JetStream", create: jetStream, tooNew: /has records of version 3, which this process is too old for/ },
];
const ROLLING = [
  { name: "JetStream", create: jetStream, code: "LOG_UNAVAILABLE" },
  { name: "PostgreSQL", create: postgres, code: "STATE_UNAVAILABLE" },
];

describe.for(STOPPED)("on $name", ({ create, tooNew }) => {
  test("work goes on after the stop, the old release then writes nothing, and the backup is the way back", async () => {
    const storage = await create();
    const old = await startReplica(FORMER_WIRE, storage);
    await old.ask("place", "a");
    await old.stop();
    const backup = await storage.copy();

    const upgraded = await startReplica("current", storage);
    await upgraded.ask("place", "b");
    expect(await upgraded.ask("finish")).toEqual(finished("a", "b"));
    await upgraded.stop();

    const contents = await storage.contents();
    await expect(startReplica(FORMER_WIRE, storage)).rejects.toThrow(tooNew);
    expect(await storage.contents()).toEqual(contents);

    expect(await (await startReplica(FORMER_WIRE, backup)).ask("finish")).toEqual(finished("a"));
  });
});

describe.for(sample(ROLLING, 1))("in a rolling deploy on $name", ({ create, code }) => {
  const WAITS = new RegExp(`^app.waiting: .* with fractal-tree 0.12 or earlier; ${UPGRADE_STEP}$`, "m");

  test("a new replica waits while old ones come and go, and starts when the last one is killed", async () => {
    const storage = await create();
    const first = await startReplica(FORMER_WIRE, storage);
    await first.ask("place", "a");
    const upgraded = await startProcess("current");
    let isReady = false;
    const options = { ...storage.options, startTimeoutMs: 3 * PATIENCE_MS };
    const start = upgraded.ask("startReplica", options).then(() => (isReady = true));
    await expect.poll(() => upgraded.warnings.join("\n")).toMatch(WAITS);

    // An old replica could neither start nor take over after a migration.
    const second = await startReplica(FORMER_WIRE, storage);
    await first.stop();
    await expect.poll(() => second.ask("isRoot")).toBe(true);
    await second.ask("place", "b");
    expect(isReady).toBe(false);

    await second.kill();
    await start;
    expect(await upgraded.ask("finish")).toEqual(finished("a", "b"));
  });

  test("a start that times out names the old release and the step, and the old replica serves on", async () => {
    const storage = await create();
    const old = await startReplica(FORMER_WIRE, storage);
    await expect(startReplica("current", storage, { startTimeoutMs: 5_000 })).rejects.toMatchObject({
      code,
      message: expect.stringContaining(`with fractal-tree 0.12 or earlier; ${UPGRADE_STEP}`),
    });
    await old.ask("place", "a");
    expect(await old.ask("finish")).toEqual(finished("a"));
  });
});

test("a new replica leaves a folder alone while an old one holds it", async () => {
  const storage = await folder();
  const old = await startReplica(FORMER_WIRE, storage);
  await old.ask("place", "a");
  await expect(startReplica("current", storage)).rejects.toThrow(/in use/);
  await old.stop();
  expect(await (await startReplica(FORMER_WIRE, storage)).ask("finish")).toEqual(finished("a"));
});

test("the command migrate waits for the old replicas' stop", async () => {
  const storage = await postgres();
  const old = await startReplica(FORMER_WIRE, storage);
  const migration = runCommand(storage, "migrate");
  const [waiting] = await once(migration.child.stderr ?? expect.fail("no stderr"), "data");
  expect(waiting).toContain(`with fractal-tree 0.12 or earlier; ${UPGRADE_STEP}`);
  await (await startReplica(FORMER_WIRE, storage)).stop();
  await old.stop();
  expect((await migration).stdout).toContain("application: updated to version 9");
});

test("new tools and replicas that may not migrate name the other release, and the backup", async () => {
  const storage = await postgres();
  const old = await startReplica(FORMER_WIRE, storage);
  const failureOf = (...args: string[]) => runCommand(storage, ...args).catch(({ stdout, stderr }) => stdout + stderr);
  await expect(startReplica("current", storage, { autoMigrate: false })).rejects.toThrow(UPGRADE_STEP);
  for (const command of [["task", "list"], ["doctor"]]) {
    const output = await failureOf(...command, "--timeout-ms", "3000");
    expect(output).toContain(`with fractal-tree 0.12 or earlier; ${UPGRADE_STEP}`);
    expect(output).not.toContain("start a replica");
  }
  const secretTable = "select from pg_tables where tablename = 'transport_secret'";
  expect(await query(storage.options.storage, secretTable)).toEqual([]);
  await old.stop();
  expect(await failureOf("task", "list")).toContain('run "fractal-tree migrate"');
  expect(await failureOf("backup", join(await newFolder(), "saved"), "--log", "shop")).toContain(
    "backup with the earlier release",
  );
});

test("an orchestrator without an application waits for an old one, which then cannot start again", async () => {
  const { storage } = (await postgres()).options;
  const [old, upgraded] = await Promise.all([startProcess(FORMER_WIRE), startProcess("current")]);
  await old.ask("startOrchestrator", storage);
  await old.ask("startRun", "a");
  const start = upgraded.ask("startOrchestrator", storage);
  const other = await startProcess(FORMER_WIRE);
  await other.ask("startOrchestrator", storage);
  await other.ask("startRun", "b");
  await Promise.all([old.stop(), other.stop()]);
  await start;
  expect(await upgraded.ask("runIds")).toEqual(expect.arrayContaining(["a", "b"]));
  await expect((await startProcess(FORMER_WIRE)).ask("startOrchestrator", storage)).rejects.toThrow(
    "by a newer release",
  );
});

test("the lease of a killed orchestrator does not hold up the upgrade if the clock was once ahead", async () => {
  const { storage } = (await postgres()).options;
  const [old, upgraded] = await Promise.all([startProcess(FORMER_WIRE), startProcess("current")]);
  await old.ask("startOrchestrator", storage);
  await old.ask("startRun", "a");
  await expect.poll(() => query(storage, "select from fractal_tree.workflow_orchestrators")).toHaveLength(1);
  await old.kill();
  await query(storage, "update fractal_tree.workflow_orchestrators set alive_until = now() + interval '1 day'");
  await upgraded.ask("startOrchestrator", storage);
  expect(await upgraded.ask("runIds")).toEqual(["a"]);
});

test("a tree from parts keeps its tables open to the old release until the new one leads", async () => {
  const { storage } = (await postgres()).options;
  const [old, upgraded, tool] = await Promise.all([FORMER_WIRE, "current", FORMER_WIRE].map(startProcess));
  const parts = ["postgresBacklog", "postgresActors"];
  assert(old && upgraded && tool);
  await old.ask("startFromParts", storage);
  await old.ask("createOrder", "a");
  await upgraded.ask("startFromParts", storage);
  await expect.poll(() => upgraded.warnings.join("\n")).toContain(`with fractal-tree 0.12 or earlier; ${UPGRADE_STEP}`);
  for (const part of parts) await tool.ask("open", [part, storage]);
  await old.ask("createOrder", "b");

  await old.stop();
  expect(await upgraded.ask("orderState", "b")).toBe("billing");
  for (const part of parts)
    await expect.poll(() => tool.ask("open", [part, storage]).catch(String)).toContain("migrated by a newer release");
});

test("both releases' connectApp write to old replicas, and the old one writes nothing after the upgrade", async () => {
  const storage = await postgres();
  const [old, producer] = await Promise.all([startReplica(FORMER_WIRE, storage), startProcess(FORMER_WIRE)]);
  await old.ask("place", "a");
  expect(await producer.ask("produce", storage.options.storage)).toEqual(["written", "written", "written"]);
  const newProducer = await startProcess("current");
  expect(await newProducer.ask("produce", storage.options.storage)).toEqual(["written", "written", "written"]);
  await old.stop();
  const upgraded = await startReplica("current", storage);
  await upgraded.ask("place", "b");
  const isShut = (ledger: string) => `exists (select from fractal_tree.${ledger}_migrations where oldest_reader > 1)`;
  const bothShut = `select where ${isShut("backlog")} and ${isShut("actor_inbox")}`;
  await expect.poll(() => query(storage.options.storage, bothShut)).toHaveLength(1);
  await upgraded.stop();

  const contents = await storage.contents();
  const rejected = expect.stringContaining("was migrated by a newer release");
  expect(await producer.ask("produce", storage.options.storage)).toEqual([rejected, rejected, rejected]);
  expect(await storage.contents()).toEqual(contents);
});

test("an old site goes on alone under a new head office, and its linked tasks wait for its upgrade", async () => {
  await using nats = await startNatsServer();
  const [office, site] = await Promise.all([startProcess("current"), startProcess(FORMER_WIRE)]);
  const atSite = { nats: nats.url, dir: await newFolder() };
  await office.ask("startOffice", { nats: nats.url, dir: await newFolder() });
  await site.ask("startSite", atSite);
  await site.ask("createTask", { type: "sale", id: "sale", input: "tea" });
  for (const { warnings } of [office, site])
    await expect
      .poll(() => warnings.join("\n"))
      .toContain(`it speaks wire version 4, and hq speaks 5; ${UPGRADE_STEP}`);

  await site.ask("createTask", { type: "print", id: "print" });
  expect(await site.ask("taskResult", "print")).toBe("printed");
  expect(await site.ask("taskState", "sale")).toBe("waiting");
  await site.stop();

  const upgraded = await startProcess("current");
  await upgraded.ask("startSite", atSite);
  expect(await upgraded.ask("taskResult", "sale")).toBe("tea is booked");
});
