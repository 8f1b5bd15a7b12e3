/** `fractal-tree doctor` on hosted accounts, leaf nodes and standbys, and on work that is stuck. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { RunSummary } from "../../machines/workflows/records.js";
import { checkDurability, type Varz } from "../../src/cli/doctor/monitor.js";
import { whyStuck } from "../../src/operations/observe/problems/runs.js";
import { createNode, elect, memoryLog, memoryTransport } from "../../src/index.js";
import { formatNatsPermissions, jetStreamLog, type JetStreamLogOptions, natsPermissions } from "../../src/nats.js";
import { postgresLog } from "../../src/postgres.js";
import { hosting, schedules, tasks } from "../../src/services.js";
import { postgresState, workflows } from "../../src/workflows.js";
import { ask, connect, isAtLeast, QUICK } from "../nats/storage/jet-stream-kit.js";
import { eventually } from "../support/eventually.js";
import { freePorts } from "../support/ports.js";
import { hostedAccount } from "../support/servers/nats-jwt.js";
import { type NatsServer, type NatsServerOptions, startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { examined } from "./doctor-kit.js";

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const AS_ROOT = ["--node", "shop", "--log", "shop"];

async function start(options: NatsServerOptions = {}): Promise<NatsServer> {
  const server = await startNatsServer({ jetstream: true, ...options });
  onTestFinished(() => server.stop());
  return server;
}

/** Leads the root's log until the test ends. */
async function lead(url: string, options: JetStreamLogOptions = {}, names = { tree: "shop" }): Promise<void> {
  const election = elect("shop", { log: jetStreamLog(await connect(url, names), { ...QUICK, ...options }) });
  onTestFinished(() => election.close());
  await election.next();
}

describe("the root's log", () => {
  test("may have a size, unless the stream drops old records at it", async () => {
    const { url } = await start();
    await lead(url, { streamBytesMax: 50_000_000 });
    expect(await examined({ NATS_URL: url }, ...AS_ROOT)).toMatch(/^exit 0.*\nlog ok .* of 50.0 MB/s);
    const operator = await connect(url);
    const { config } = await ask(operator, "STREAM.INFO.ft-shop-log-shop");
    await ask(operator, "STREAM.UPDATE.ft-shop-log-shop", { ...config, discard: "old" });
    expect(await examined({ NATS_URL: url }, ...AS_ROOT)).toMatch(/^exit 1.*\nlog fail .*discard/s);
  });

  test("fails in a stream of another tree", async () => {
    const { url } = await start();
    await lead(url, {}, { tree: "eu-shop" });
    const said = await examined({ NATS_URL: url }, "--namespace", "ft-eu", ...AS_ROOT);
    expect(said).toMatch(/\nlog fail .*ft-eu\/shop .* ft\/eu-shop/);
  });

  test("in one copy is reported unless each write is synced", async () => {
    const server = await start();
    await lead(server.url);
    const env = { NATS_URL: server.url };
    const monitor = ["--monitor", server.monitoringUrl.replace("//", "//u:hunter2@"), ...AS_ROOT];
    expect(await examined(env, ...AS_ROOT)).toMatch(/\ndurability skip .*--monitor/);
    const said = await examined(env, ...monitor);
    expect(said).toMatch(/\ndurability warn one copy .* every 120 s .*sync_interval/);
    expect(said).not.toContain("hunter2");
    if (!(await isAtLeast(server, "2.10"))) return;
    await server.restart({ config: "jetstream { sync_interval: always }" });
    expect(await examined(env, ...monitor)).toMatch(/\ndurability ok .* at each write/);
  });

  test("in the server's default folder is reported, however many copies it has", () => {
    const varz = { jetstream: { config: { store_dir: "/tmp/nats/jetstream" } } } as Varz;
    expect(checkDurability({ replicas: 3, server: "n0", isAsync: false }, varz).cure).toMatch(/^set store_dir/);
  });

  test("is found behind a leaf node by its domain", async () => {
    const [port] = await freePorts(1);
    const hub = await start({ config: `jetstream { domain: hub }\nleafnodes { listen: "127.0.0.1:${port}" }` });
    const leaf = await start({
      jetstream: false,
      config: `leafnodes { remotes: [{ url: "nats://127.0.0.1:${port}" }] }`,
    });
    await lead(leaf.url, { domain: "hub" });
    const env = { NATS_URL: leaf.url };
    expect(await examined(env, "--js-domain", "hub", ...AS_ROOT)).toMatch(/^exit 0.*\nlog ok/s);
    await hub.kill();
    await expect
      .poll(() => examined(env, "--js-domain", "hub", "--timeout-ms", "2000", ...AS_ROOT))
      .toMatch(/\nlog fail no server answers at \$JS.hub.API/);
  });
});

test("the storage of a hosted account is reported by tier", async () => {
  const hosted = hostedAccount({ tiered_limits: { R1: { disk_storage: 5e7, streams: -1, consumer: -1 } } });
  const server = await start({ config: hosted.config });
  const creds = join(server.storeDir, "user.creds");
  writeFileSync(creds, hosted.creds());
  expect(await examined({ NATS_URL: server.url }, "--creds", creds, ...AS_ROOT)).toMatch(
    /\nstorage ok R1: .* of 50.0 MB/,
  );
});

test("permissions of the previous release get a warning, not a failure", async () => {
  const needed = natsPermissions("shop", { tree: "shop", logs: ["shop"] });
  const publish = { allow: needed.publish.allow.filter((subject) => !/DELETE|FC\.\*/.test(subject)) };
  const user = `{ user: u, password: p, ${formatNatsPermissions({ ...needed, publish })} }`;
  const { url } = await start({ config: `no_auth_user: u\nauthorization { users: [${user}] }` });
  expect(await examined({ NATS_URL: url }, ...AS_ROOT)).toMatch(/^exit 0.*\npermissions warn .*DELETE.*FC\.\*/s);
});

test("dead tasks and runs without their executor are named", async () => {
  const { url } = await start({ jetstream: false });
  await using root = createNode({
    path: "shop",
    transport: await connect(url, { tree: "shop" }),
    ...hosting(memoryLog()),
  });
  await root.start();
  expect(await examined({ NATS_URL: url })).toMatch(/\nservices ok .*\nruns ok the store: 0 of 0/);
  await tasks(root).work({ bill: () => Promise.reject(new Error("no")) });
  const { result } = await tasks(root).create({ id: "bill-7", type: "bill", retry: { maxAttempts: 1 } });
  await expect(result).rejects.toThrow("bill-7");
  const flows = workflows(root);
  const id = await flows.create([{ id: "a", type: "ship" }]);
  void flows.execute(id).catch(() => {});
  await expect
    .poll(() => examined({ NATS_URL: url }))
    .toMatch(
      new RegExp(`\ntasks warn 1 dead task .*task retry ID.*bill-7 \\(bill\\)\nruns warn .*the executor ship.*${id}`),
    );
});

test("a nearly full queue and the schedules are checked", async () => {
  const { url } = await start({ jetstream: false });
  const transport = await connect(url, { tree: "shop" });
  await using root = createNode({ path: "shop", transport, ...hosting(memoryLog(), { tasks: { tasksMax: 1 } }) });
  await root.start();
  await tasks(root).create({ type: "bill" });
  await schedules(root).declare("bill", { cron: "@yearly", task: { type: "bill" }, isPaused: true });
  expect(await examined({ NATS_URL: url })).toMatch(
    /\ntasks warn .*is full: 1 of at most 1 .*\nschedules warn 1 paused schedule/,
  );
});

test.each<[Partial<RunSummary>, boolean, string | null]>([
  [{ owner: "a" }, true, null],
  [{ dueMs: null, waitsFor: ["signal:approval"] }, false, null],
  [{ dueMs: 200_000, waitsFor: ["sleep"] }, false, null],
  [{ updatedMs: 99_000 }, true, null],
  [{}, false, "no orchestrator is running"],
  [{}, true, "no orchestrator has taken it for over a minute"],
  [{ owner: "b" }, true, "its orchestrator b is gone"],
])("the run %o, with an orchestrator: %s, is stuck: %s", (fields, hasPeer, why) => {
  const run = { owner: null, dueMs: 0, updatedMs: 0, waitsFor: [], ...fields } as RunSummary;
  expect(whyStuck(run, hasPeer ? [{ id: "a", types: [], hasRoom: true }] : [], 100_000)).toBe(why);
});

test("PostgreSQL: a stuck run, a read-only database, and a server without SSL", async () => {
  const { url } = await start({ jetstream: false });
  await using postgres = await startPostgres(await findPostgres());
  const { connectionString } = postgres;
  const check = (more = "") =>
    examined({ NATS_URL: url, FRACTAL_TREE_POSTGRES_URL: connectionString + more }, "--node", "shop");
  await using state = postgresState({ connectionString });
  await using node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  const flows = workflows(node, { state });
  void flows.execute(await flows.create([{ id: "a", type: "ship" }])).catch(() => {});
  await eventually(async () =>
    expect(await check()).toMatch(/\npostgres ok .*\nruns warn PostgreSQL: .*the executor ship/),
  );
  expect(await check("&options=-cdefault_transaction_read_only%3Don")).toMatch(
    /\npostgres fail transactions are read-only/,
  );
  expect(await check("&sslmode=verify-full")).toMatch(/\npostgres fail .*SSL.* check sslmode/);
});

test("a server without JetStream is no cause for a warning if the log is on PostgreSQL", async () => {
  const { url } = await start({ jetstream: false });
  await using postgres = await startPostgres(await findPostgres());
  const { connectionString } = postgres;
  const withDatabase = { NATS_URL: url, FRACTAL_TREE_POSTGRES_URL: connectionString };
  expect(await examined(withDatabase, "--node", "shop")).toContain("log warn the server has no JetStream");

  await using log = postgresLog({ connectionString });
  await using root = createNode({
    path: "shop",
    transport: await connect(url, { tree: "shop" }),
    logger: "silent",
    ...hosting(log),
  });
  await root.start();
  expect(await examined(withDatabase, "--node", "shop")).toContain("log ok the log shop is on PostgreSQL");
  vi.unstubAllEnvs();
  const said = await examined({ NATS_URL: url });
  expect(said).toContain("log skip the root's services answer");
  expect(said).not.toContain("warn");
});
