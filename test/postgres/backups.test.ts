/** What `backup` and `restore` reject on PostgreSQL and Raft, because the result would lack data. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { createMachine } from "xstate";
import { logActors } from "../../src/actors/state/log/log-actors.js";
import { actorKind, type App, startApp } from "../../src/app.js";
import { elect, type Log, type Term } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { postgresLog } from "../../src/postgres.js";
import { raftLog } from "../../src/raft.js";
import { actor } from "../actors/state/samples.js";
import { runCli } from "../cli/run-cli.js";
import { scratchFolder } from "../log/raft/folders.js";
import { put } from "../log/raft/kit.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

let storage: string;

beforeAll(async () => {
  const server = await startPostgres(await findPostgres());
  storage = server.connectionString;
  return () => server[Symbol.asyncDispose]();
});

const order = actorKind("order", createMachine({}));
const SHOP = { name: "shop", logger: "silent", failoverMs: 5_000, actors: [order], workflows: {} } as const;

it.for<[string, string | null, (app: Pick<App, "actors" | "workflows">) => Promise<unknown>]>([
  ["actors", "durable actors", (app) => app.actors.of(order).create("o-1")],
  ["runs", "workflow runs", (app) => app.workflows.start([{ id: "approve", signal: "approval" }])],
  ["keys", null, async () => {}],
])("a move of a folder with %s needs --partial if it loses something", async ([schema, lost, fill]) => {
  using folder = scratchFolder();
  const [data, saved] = [join(folder.path, "data"), join(folder.path, "saved")];
  {
    await using app = await startApp({ ...SHOP, storage: `file:${data}` });
    await app.store.put("motto", "kept");
    await fill(app);
  }
  await runCli(["backup", saved, "--all", "--dir", data]);
  const restore = ["restore", saved, "--storage", storage, "--schema", schema];
  if (lost !== null) expect((await runCli(restore, { code: 2 })).stderr).toContain(`holds ${lost}`);
  await runCli(lost === null ? restore : [...restore, "--partial"]);
  await using moved = await startApp({ ...SHOP, storage, schema });
  expect((await moved.store.get("motto"))?.value).toBe("kept");
});

/** Expects the command to fail while a host commits, and to succeed once the host has stopped. */
async function backUpBesideHost(log: Log, saved: string, source: readonly string[]): Promise<void> {
  {
    await using state = logActors(log, { shards: 2 });
    const shard = await (await state.open("order")).claim(1);
    const done = new AbortController();
    const commit = async (): Promise<void> => {
      while (!done.signal.aborted) await shard.commit({ actors: [actor("a")] });
    };
    const backup = runCli(["backup", saved, ...source], { code: 1 }).finally(() => done.abort());
    const [{ stderr }] = await Promise.all([backup, commit()]);
    expect(stderr).toContain("stop the hosts of the actors");
    expect(readdirSync(saved)).toEqual([]);
  }
  await runCli(["backup", saved, ...source]);
}

it("saves the actors of postgresLog only while they do not change, and restores them", async () => {
  using folder = scratchFolder();
  await using log = postgresLog({ connectionString: storage, schema: "parts" });
  await backUpBesideHost(log, folder.path, ["--actors", "--storage", storage, "--schema", "parts"]);
  const { stdout } = await runCli(["restore", folder.path, "--storage", storage, "--schema", "parts_restored"]);
  expect(stdout).toContain("Restored the log actors.order.1");
});

it("saves the actors of Raft only while they do not change", async () => {
  using folder = scratchFolder();
  await using server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "shop" });
  await using _ = { [Symbol.asyncDispose]: () => transport.close() };
  await using log = raftLog({ dir: join(folder.path, "data"), transport, preset: "wan" });
  await using root = elect("shop", { log });
  await put((await root.next()).value as Term, 1);
  const saved = join(folder.path, "saved");
  await backUpBesideHost(log, saved, ["--all", "--engine", "raft", "--tree", "shop", "--servers", server.url]);
  expect(readdirSync(saved)).toEqual(["actors.kinds.backup", "actors.order.1.backup", "shop.backup"]);
});
