/** Performs docs/operations/raft.md and backup.md with real processes, while a client keeps writing to the store. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, rmSync, truncateSync, writeFileSync, existsSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import { createClient } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { inspectRaftFolder } from "../../src/raft.js";
import { stores } from "../../src/services.js";
import { scratchFolder } from "../log/raft/folders.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { runCli, startCli } from "./run-cli.js";

/** The fields that the commands print with `--json`; each has some of them. */
interface Printed {
  readonly cluster: string;
  readonly members: readonly unknown[];
  readonly position: { readonly token: number };
  readonly survivor: { readonly logs: readonly [{ readonly rows: number; readonly position: Printed["position"] }] };
}

const MEMBERS = ["a", "b", "c"];

async function setUp() {
  const server = await startNatsServer({ jetstream: true });
  const folder = scratchFolder();
  const transport = await connectNats({ servers: server.url, tree: "shop" });
  const running = new Map<string, ReturnType<typeof startCli>>();
  const env = { NATS_URL: server.url, FRACTAL_TREE_NAME: "shop", FRACTAL_TREE_HTTP_PORT: "0" };
  const path = (name: string): string => join(folder.path, name);
  const killAll = async (): Promise<void> => {
    for (const { child } of running.values()) child.kill("SIGKILL");
    await Promise.all(Array.from(running.values(), ({ ended }) => ended));
    running.clear();
  };
  onTestFinished(async () => {
    await killAll();
    await transport.close();
    await server.stop();
    folder[Symbol.dispose]();
  });
  const cli = (...args: string[]) => runCli(args, { env });
  const json = async (...args: string[]): Promise<Printed> =>
    JSON.parse((await cli(...args, "--json")).stdout) as Printed;
  /** Resolves when the process has begun to log. */
  const serve = async (name: string, log: object): Promise<void> => {
    writeFileSync(path(`${name}.json`), JSON.stringify({ log, services: { leaseMs: 5_000 } }));
    const process = startCli(["serve", "--config", path(`${name}.json`)], { env });
    running.set(name, process);
    const failed = process.ended.then(({ stderr }) => stderr);
    expect(await Promise.race([once(process.child.stdout as Readable, "data").then(() => ""), failed])).toBe("");
  };
  const serveCluster = async (cluster: string, prefix: string): Promise<void> => {
    const log = { engine: "raft", members: MEMBERS, cluster, preset: "wan" };
    await Promise.all(MEMBERS.map((member) => serve(member, { ...log, member, dir: path(prefix + member) })));
    await eventually(async () => {
      const { members } = await json("raft", "status");
      expect(members).toMatchObject(MEMBERS.map(() => ({ cluster, voters: MEMBERS, isChanging: false })));
    });
  };
  const newClient = () => createClient({ root: "shop", name: "load", transport });
  return { path, cli, json, serve, serveCluster, killAll, newClient, env, load: new Load(newClient) };
}

/** Writes new keys, and remembers the revision of each acknowledged write. */
class Load {
  readonly #newClient: () => ReturnType<typeof createClient>;
  #revisions = new Map<string, number>();
  #highest = 0;
  #next = 0;

  constructor(newClient: () => ReturnType<typeof createClient>) {
    this.#newClient = newClient;
  }

  /** Runs `act` under load. Returns its result, and the highest revision that was acknowledged before it. */
  async during<Result>(act: () => Promise<Result>): Promise<{ result: Result; before: number }> {
    const client = this.#newClient();
    const stop = new AbortController();
    const [floor, start] = [this.#highest, this.#revisions.size];
    let lowest = Infinity;
    const write = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        const key = `key/${this.#next++}`;
        const written = await stores(client)
          .put(key, key, { signal: stop.signal })
          .catch(() => null);
        if (written !== null) this.#revisions.set(key, written.revision);
        lowest = Math.min(lowest, written?.revision ?? Infinity);
        this.#highest = Math.max(this.#highest, written?.revision ?? 0);
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    };
    const writers = [write(), write()];
    try {
      await eventually(() => assert.ok(this.#revisions.size > start + 50, "writes are acknowledged"));
      assert.ok(lowest > floor, "revisions exceed all that were issued before");
      const before = this.#highest;
      return { result: await act(), before };
    } finally {
      stop.abort();
      await Promise.all(writers);
      void client.stop().catch(() => {});
    }
  }

  /** Checks that the store has exactly the acknowledged writes up to a position, and forgets the later ones. */
  async expectUpTo(token: number): Promise<void> {
    await using client = this.#newClient();
    const found = new Map<string, number>();
    for (const { key, revision } of (await stores(client).list("key/")).entries) found.set(key, revision);
    const expected = [...this.#revisions].filter(([, revision]) => revision <= token);
    const missing = expected.filter(([key, revision]) => found.get(key) !== revision);
    const later = [...found].filter(([, revision]) => revision > token);
    assert.deepEqual({ missing, later }, { missing: [], later: [] });
    this.#revisions = new Map(expected);
  }
}

it("moves a log under load from one folder to a Raft cluster, to JetStream and back", async () => {
  const { path, cli, json, serve, serveCluster, killAll, load, env } = await setUp();
  const backUp = async (file: string, ...source: string[]): Promise<number> => {
    const { result, before } = await load.during(() => cli("backup", path(file), ...source, "--json"));
    const { position } = JSON.parse(result.stdout) as Printed;
    expect(result.stderr).toMatch(/^reading: .*^writing: /ms);
    expect(position.token).toBeGreaterThanOrEqual(before);
    await killAll();
    return position.token;
  };

  await serve("one", { engine: "raft", dir: path("one"), preset: "wan" });
  const ofFolder = await backUp("1.backup", "--dir", path("one"));
  expect((await cli("backup", path("1.backup"), "--verify")).stdout).toContain("is intact");
  copyFileSync(path("1.backup"), path("cut.backup"));
  truncateSync(path("cut.backup"), 1_000);
  const rejected = await runCli(["restore", path("cut.backup"), "--dir", path("a")], { code: 1 });
  expect([rejected.stderr.includes("BACKUP_DAMAGED"), existsSync(path("a"))]).toEqual([true, false]);

  const { cluster } = await json(
    "restore",
    path("1.backup"),
    "--dir",
    path("a"),
    "--member",
    "a",
    "--members",
    "a,b,c",
  );
  await serveCluster(cluster, "");
  await load.expectUpTo(ofFolder);
  const ofCluster = await backUp("2.backup", "--engine", "raft");

  expect((await runCli(["backup", path("none")], { code: 1, env })).stderr).toContain("UNKNOWN_LOG");
  await cli("restore", path("2.backup"));
  await serve("jetstream", { engine: "jetstream" });
  await load.expectUpTo(ofCluster);
  const ofJetStream = await backUp("3.backup");

  await cli("restore", path("3.backup"), "--dir", path("new"));
  await serve("new", { engine: "raft", dir: path("new"), preset: "wan" });
  await load.expectUpTo(ofJetStream);
  await load.during(async () => {});
});

it("recovers a cluster that lost two of three disks under load", async () => {
  const { path, json, serveCluster, killAll, load } = await setUp();
  const first = await json("raft", "init", "--dir", path("a"), "--member", "a", "--members", "a,b,c");
  await serveCluster(first.cluster, "");
  await load.during(async () => {
    // The members a and c are a majority, so acknowledged writes say nothing about how far b is.
    await eventually(async () => expect((await inspectRaftFolder(path("b"))).logs[0]?.rows).toBeGreaterThan(20));
    await killAll();
  });
  for (const lost of ["a", "c"]) rmSync(path(lost), { recursive: true });

  const wal = readFileSync(path("b/wal"));
  const { stdout } = await runCli(["raft", "recover", "--dir", path("b")], { code: 1 });
  expect(stdout).toMatch(/Writes that only a, c received are lost.*Nothing was changed/s);
  expect(readFileSync(path("b/wal")).equals(wal)).toBe(true);

  const { cluster, survivor } = await json("raft", "recover", "--dir", path("b"), "--yes");
  expect(cluster).not.toBe(first.cluster);
  expect(survivor.logs[0].rows).toBeGreaterThan(20);
  await serveCluster(cluster, "");
  await load.expectUpTo(survivor.logs[0].position.token);
  await load.during(async () => {});
});
