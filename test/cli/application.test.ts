/** The command line on an application of `startApp`, with a real PostgreSQL. The commands run in the test's process. */
import { rm, truncate, writeFile } from "node:fs/promises";
import files, { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { Client } from "pg";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, type AppOptions, startApp } from "../../src/app.js";
import { SECTIONS } from "../../src/cli/commands.js";
import { TOKEN_HEADER } from "../../src/operations/dashboard/wire.js";
import { textOf } from "../../src/base/mishaps.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { queryOnce } from "../support/servers/postgres-replica.js";
import { startCli } from "./run-cli.js";

const PASSWORD = "s3cret-word";
const order = actorKind(
  "order",
  createMachine({ initial: "open", states: { open: { on: { pay: "paid" } }, paid: {} } }),
  { history: {} },
);
const report = { type: "report" };
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
const HOSTED = {
  actors: [order],
  workflows: { definitions: [{ name: "approval", steps: [{ id: "decide", signal: "yes" }] }] },
  schedules: { nightly: { cron: "0 2 * * *", task: report } },
};

let server: Postgres;
let folder: string;
let shop: App;

const urlOf = (role = "test"): string => server.connectionString.replace("test@", `${role}:${PASSWORD}@`);
const start = (options: Partial<AppOptions>): Promise<App> =>
  startApp({ name: "shop", storage: urlOf(), failoverMs: 3_000, shutdownTimeoutMs: 1_000, logger: SILENT, ...options });

beforeAll(async () => {
  process.stdout.setMaxListeners(0); // each command adds a listener for the rest of its process
  server = await startPostgres(await findPostgres());
  // The tests' servers run without fsync, about which `doctor` warns.
  await sql("alter system set fsync = on");
  await sql("select pg_reload_conf()");
  folder = mkdtempSync(join(tmpdir(), "fractal-tree-cli-"));
  shop = await start({ ...HOSTED, failoverMs: 10_000 });
});
afterAll(async () => {
  await shop.stop();
  await server[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Returns the exit code or the name of the thrown error, and then all that was printed. No output may show the password. */
async function cli(line: string, env: Record<string, string> = { FRACTAL_TREE_STORAGE: urlOf() }): Promise<string> {
  const [name = "", ...args] = line.split(" ");
  const run = await Object.values(SECTIONS)
    .find((commands) => name in commands)
    ?.[name]?.load();
  vi.unstubAllEnvs();
  for (const [variable, value] of Object.entries({ NATS_URL: "", ...env })) vi.stubEnv(variable, value);
  const printed: unknown[] = [];
  for (const stream of ["log", "error"] as const)
    vi.spyOn(console, stream).mockImplementation((text) => void printed.push(text));
  const patience = name === "migrate" || line.includes("--timeout-ms") ? [] : ["--timeout-ms", String(PATIENCE_MS)];
  const outcome = await run?.([...args, ...patience]).then(
    (code) => `exit ${code}`,
    (error: Error) => `${error.name}: ${textOf(error)}`,
  );
  const output = [outcome, ...printed].join("\n");
  expect(output).not.toContain(PASSWORD);
  return output;
}

async function sql(statement: string): Promise<unknown[]> {
  const client = new Client({ connectionString: urlOf() });
  await client.connect();
  return (await client.query(statement).finally(() => client.end())).rows;
}

test("the commands find the application by its database, and act on its actors, tasks and runs", async () => {
  const ofAnotherTree = { FRACTAL_TREE_NAME: "other", FRACTAL_TREE_ROOT: "other" };
  expect(await cli(`tree --storage ${urlOf()}`, ofAnotherTree)).toMatch(
    /^exit 0\n.*\nshop +SYNCHRONIZED.*\n +replicas/s,
  );
  await shop.actors.of(order).create("o-1");
  expect(await cli("actor send order o-1 pay")).toMatch(/^exit 0\n.*paid/);
  await shop.tasks.create({ id: "print-1", type: "print" });
  expect(await cli("task cancel print-1")).toMatch(/^exit 0/);
  expect((await shop.tasks.explain("print-1")).state).toBe("cancelled");
  await shop.workflows.start("approval", { id: "approval-1" });
  expect(await cli("run list")).toMatch(/\napproval-1 +approval v1/);
  expect(await cli("run signal approval-1 yes 5")).toMatch(/^exit 0/);
  expect((await shop.workflows.result("approval-1")).output).toEqual({ decide: 5 });
  expect(await cli("run retry missing")).not.toContain("FRACTAL_TREE_POSTGRES_URL");
});

test("schedule remove deletes a schedule, and rejects an unknown one", async () => {
  await shop.schedules.declare("old", { cron: "0 3 * * *", task: report });
  expect(await cli("schedule remove old")).toBe("exit 0\nschedule old is removed");
  expect((await shop.schedules.list()).map(({ name }) => name)).toEqual(["nightly"]);
  expect(await cli("schedule remove old")).toMatch(/^exit 1\n.*there is no schedule old/);
});

test("doctor names a setting on which running replicas disagree", async () => {
  const keeping = (endedMax: number) => start({ schema: "unequal", parts: { services: { tasks: { endedMax } } } });
  await using older = await keeping(100);
  await using newer = await keeping(200);
  expect([older.isRoot, newer.isRoot]).toEqual([true, false]);
  expect(await cli("doctor", { FRACTAL_TREE_STORAGE: urlOf(), FRACTAL_TREE_SCHEMA: "unequal" })).toMatch(
    /warn +settings +running replicas disagree on parts\.services\.tasks\.endedMax.*200\s+applies/s,
  );
});

test("top follows the application until a signal", async () => {
  const env = { FRACTAL_TREE_STORAGE: urlOf(), NATS_URL: "" };
  const { child, ended } = startCli(["top", "--json", "--timeout-ms", String(PATIENCE_MS)], { env });
  child.stdout?.once("data", () => child.kill("SIGTERM"));
  expect(await ended).toMatchObject({ code: 143, stdout: expect.stringContaining('"path":"shop"'), stderr: "" });
});

test("the dashboard shows the runs in the database, and ends at a signal", async () => {
  await shop.workflows.start("approval", { id: "approval-2" });
  const token = "a-token-of-the-test";
  const env = { FRACTAL_TREE_STORAGE: urlOf(), FRACTAL_TREE_DASHBOARD_TOKEN: token, NATS_URL: "" };
  const { child, ended } = startCli(["dashboard", "--json", "--timeout-ms", String(PATIENCE_MS)], { env });
  try {
    const { url } = JSON.parse(await new Promise((resolve) => child.stdout?.once("data", resolve))) as { url: string };
    const response = await fetch(`${url}?read=runs&params={}`, { headers: { [TOKEN_HEADER]: token } });
    expect(await response.text()).toContain("approval-2");
  } finally {
    child.kill("SIGTERM");
  }
  expect(await ended).toMatchObject({ code: 143, stderr: "" });
});

test("messages travel as those of the replicas do, and runs are read from the database", async () => {
  await using nats = await startNatsServer();
  await using app = await start({ ...HOSTED, name: "fleet", schema: "fleet", nats: nats.url });
  await app.workflows.start("approval", { id: "by-nats" });
  const env = { FRACTAL_TREE_STORAGE: urlOf(), FRACTAL_TREE_SCHEMA: "fleet" };
  expect(await cli("run list", { ...env, NATS_URL: nats.url })).toContain("by-nats");
  const findings = await cli(`doctor --servers ${nats.url}`, env);
  expect(findings).toMatch(/^exit 0\n.*ok +server.*ok +tree.*ok +runs +PostgreSQL/s);
  expect(findings).not.toMatch(/JetStream|notify/);
  for (const command of ["tree", "doctor"])
    expect(await cli(command, env)).toMatch(/^exit 1\n.*give that address by --servers/s);
  const withStrayAddress = { FRACTAL_TREE_STORAGE: urlOf(), NATS_URL: nats.url };
  expect(await cli("tree", withStrayAddress)).toMatch(/^exit 0\n.*\nshop /);
  expect(await cli("doctor", withStrayAddress)).toMatch(/ok +notify.*ok +tree/s);
  expect(await cli(`tree --tree fleet --servers ${nats.url}`)).toMatch(/^exit 0\n.*\nfleet /);
});

test("a wrong storage is rejected with its cause, and creates nothing", async () => {
  expect(await cli(`tree --storage postgress://test:${PASSWORD}@localhost`)).toMatch(
    /^UsageError.*postgres:\/\/ URL, got "postgress:\/\/…"$/,
  );
  expect(await cli(`tree --storage ${urlOf()}&schema=staging`)).toMatch(/"staging".*"public".*--schema/);
  expect(await cli("tree --storage=")).toMatch(/^UsageError/);
  expect(await cli("tree --storage file:./data")).toContain("dashboard(app.node, ");
  expect(await cli("tree --schema shop", {})).toBe("UsageError: --schema needs --storage");
  expect(await cli(`tree --schema ${urlOf()}`)).toContain("lowercase letters");
  expect(await cli("tree --user ada")).toContain("--user needs --servers");
  expect(await cli(`tree --storage ${urlOf()} --tree other`)).toContain("belongs to the application shop");
  expect(await cli("migrate", {})).toMatch(/^UsageError.* is missing/);
  for (const command of ["tree", "doctor", `backup ${folder}/none`]) {
    expect(await cli(`${command} --schema typo`)).toContain("no application has started in the schema typo");
    expect(await cli(`${command} --storage ${urlOf("nobody")}`)).toContain('role "nobody" does not exist');
  }
  expect(await sql("select from pg_namespace where nspname = 'typo'")).toEqual([]);
});

test("migrate prepares all tables for a role that may not create any", async () => {
  await sql("create role worker login");
  const options = { ...HOSTED, storage: urlOf("worker"), schema: "locked", autoMigrate: false };
  await expect(start(options)).rejects.toThrow("migrations behind");
  expect(await cli(`migrate --schema locked --storage ${urlOf("worker")}`)).toContain("permission denied");
  expect(await cli("migrate --schema locked")).toMatch(
    /^exit 0(\n(application|log|backlog|actors|history|posts|workflows|signals): created .*){8}\n/,
  );
  expect(await cli("migrate --schema locked")).toMatch(/^exit 0(\n\w+: unchanged){8}\n/);
  await sql("grant usage on schema locked to worker; grant select on all tables in schema locked to worker");
  const asWorker = { FRACTAL_TREE_STORAGE: urlOf("worker"), FRACTAL_TREE_SCHEMA: "locked" };
  expect(await cli("doctor", asWorker)).toMatch(/warn +privileges +this role lacks/);
  await sql("grant select, insert, update, delete on all tables in schema locked to worker");
  await using app = await start(options);
  await app.actors.of(order).create("o-1");
  await app.workflows.start("approval", { id: "run-1" });
  expect(await cli("run signal run-1 yes", asWorker)).toMatch(/^exit 0/);
  expect((await app.workflows.result("run-1")).status).toBe("completed");
  const passed = [
    "postgres",
    "tables",
    "privileges",
    "application",
    "recovery",
    "notify",
    "tree",
    "services",
    "actors",
    "runs",
  ];
  expect(await cli("doctor", asWorker)).toMatch(
    new RegExp(`^exit 0.*${passed.map((each) => `\nok +${each} `).join(".*")}`, "s"),
  );
});

test("task retry --all exits with 1 if a task cannot be read", async () => {
  await using app = await start({ name: "junk", schema: "junk" });
  await sql("insert into junk.task_inbox (id, task, format) values ('junk', '', 1)");
  await expect.poll(() => app.tasks.list({ state: "dead" })).toHaveLength(1);
  expect(await cli("task retry --all --schema junk")).toMatch(
    /^exit 1\n0 tasks queued again; 1 skipped: .*cannot be read/,
  );
});

test("doctor fails for a read-only database", async () => {
  await sql("create role reader login; alter role reader set default_transaction_read_only = on");
  expect(await cli(`doctor --storage ${urlOf("reader")}`)).toMatch(/^exit 1.*FAIL +postgres.*read_only off/s);
});

test("backup and restore include the backlog, and reject a damaged or missing one", async () => {
  const file = join(folder, "queue.backup");
  const parts = { backlog: { windowSize: 1 } };
  {
    await using app = await start({ name: "queue", schema: "queue", parts });
    for (const id of ["a", "b", "c"]) await app.tasks.create({ id, type: "print", input: id });
    // A task waits in the log until the root has written it to the table.
    await expect.poll(() => sql("select from queue.task_backlog")).toHaveLength(2);
    expect(await cli(`backup ${file} --schema queue --log queue`)).toContain("holds the backlog of 2 tasks");
    await app.tasks.pause("fax");
    for (const id of ["d", "e"]) await app.tasks.create({ id, type: "fax", limit: { key: "k", max: 1 } });
    expect(await cli("doctor --schema queue")).toMatch(/3 waiting, 2 limited.* 3 in the backlog/);
  }
  expect(await cli(`restore ${file} --dir ${join(folder, "raft")}`, {})).toContain("which need PostgreSQL");
  const text = gunzipSync(readFileSync(`${file}.backlog`)).toString();
  for (const [changed, reason] of [
    [text, "it is damaged, cut off or unpacked"],
    [gzipSync(gzipSync(text)), "it is not the backup of a backlog"],
    [gzipSync(text + text), "row 3 is damaged"],
    [gzipSync(text.slice(0, -9)), "row 2 is damaged"],
    [gzipSync(text.replace(/\n.*/, "")), "it has 1 rows, but was written with 2"],
  ] as const) {
    await writeFile(`${file}.backlog`, changed);
    expect(await cli(`restore ${file} --schema requeued`)).toContain(`queue.backup.backlog cannot be used: ${reason}`);
  }
  await expect(sql("select from requeued.task_backlog")).rejects.toThrow("does not exist");
  await writeFile(`${file}.backlog`, gzipSync(`\uFEFF${text.trimEnd().replaceAll("\n", "\r\n\r\n")}`));
  expect(await cli(`restore ${file} --schema requeued`)).toMatch(/^exit 0/);
  await using copy = await start({ name: "queue", schema: "requeued", tasks: { print: ({ input }) => input }, parts });
  expect(await Promise.all(["a", "b", "c"].map((id) => copy.tasks.result(id)))).toEqual(["a", "b", "c"]);
  await truncate(`${file}.backlog`, 60);
  expect(await cli(`backup ${file} --verify`, {})).toContain("queue.backup.backlog cannot be used");
  await rm(`${file}.backlog`);
  for (const command of [`backup ${file} --verify`, `restore ${file} --schema halved`])
    expect(await cli(command)).toContain("queue.backup.backlog is missing, and holds 2 tasks");
  expect(await cli(`restore ${file} --schema halved --partial`)).toMatch(/^exit 0/);
});

test("backup and restore include the records of ended tasks, and reject a missing file of them", async () => {
  const file = join(folder, "ended.backup");
  await (await start({ name: "ended", schema: "ended" })).stop();
  await sql(`insert into ended.task_records values
    ('a', null, 'print', 'dead', 1, 3, '{gpu}', 5, 5, 6, 7, 'task', 'outcome'),
    ('b', null, 'print', 'running', 2, 1, null, 5, 5, 6, null, 'task', null)`);
  expect(await cli(`backup ${file} --schema ended --log ended`)).toContain("ended.backup.tasks holds 1 ended tasks");
  expect(await cli(`restore ${file} --schema again`)).toMatch(/^exit 0/);
  const read = (select: string): Promise<object[]> => queryOnce(server, select);
  expect(await read("table again.task_records")).toEqual(await read("select * from ended.task_records where id = 'a'"));
  expect(await read("select state, count::integer from again.task_counts")).toEqual([{ state: "dead", count: 1 }]);
  expect(await cli(`restore ${file} --dir ${join(folder, "ended")}`, {})).toMatch(/^exit 0.*only the latest/s);
  await truncate(`${file}.tasks`, 60);
  expect(await cli(`restore ${file} --schema cut`)).toContain("ended.backup.tasks cannot be used");
  await rm(`${file}.tasks`);
  for (const command of [`backup ${file} --verify`, `restore ${file} --schema cut`])
    expect(await cli(command)).toContain("ended.backup.tasks is missing, and holds 1 ended tasks");
  expect(await cli(`restore ${file} --schema cut --partial`)).toMatch(/^exit 0/);
});

test("restore reads a backup once, and restores no backlog beside a log that it rejects", async () => {
  const [plain, stored] = [join(folder, "plain.backup"), join(folder, "stored.backup")];
  await (await start({ storage: `file:${join(folder, "plain")}` })).stop();
  await cli(`backup ${plain} --dir ${join(folder, "plain")}`);
  await cli(`backup ${stored} --log shop`);
  const read = vi.spyOn(files, "createReadStream");
  syncBuiltinESMExports();
  onTestFinished(() => (read.mockRestore(), syncBuiltinESMExports()));
  expect(await cli(`restore ${plain} --schema taken --log shop`)).toMatch(/^exit 0/);
  expect(read.mock.calls.filter(([path]) => path === plain)).toHaveLength(1);
  for (const name of ["", " --log shop"])
    expect(await cli(`restore ${stored} --schema taken${name}`)).toContain("holds data, so nothing was restored");
  expect(await cli(`restore ${stored} ${stored} --schema twice`)).toContain("both have a backlog");
  await expect(sql("select from taken.task_backlog")).rejects.toThrow("does not exist");
});

// Each backup took the unused backlog for that of its log, so restore rejected the second one.
test("backup and restore move several logs of a migrated schema whose backlog is unused", async () => {
  const file = (name: string): string => join(folder, `${name}.backup`);
  await cli(`backup ${file("seed")} --log shop`);
  for (const ending of ["backlog", "tasks"]) await rm(`${file("seed")}.${ending}`, { force: true });
  await cli("migrate --schema bare");
  for (const log of ["one", "two"]) {
    expect(await cli(`restore ${file("seed")} --schema bare --log ${log}`)).toMatch(/^exit 0/);
    expect(await cli(`backup ${file(log)} --schema bare --log ${log}`)).toMatch(/^exit 0/);
  }
  expect(await cli(`restore ${file("one")} ${file("two")} --schema bare_copy`)).toMatch(/^exit 0/);
  await sql("insert into bare.task_inbox (id, task) values ('a', 'b')");
  expect(await cli(`backup ${file("posted")} --schema bare --log one`)).toContain("holds the backlog of 1 tasks");
});

test("backup and restore bring the tasks and keys of a folder into PostgreSQL, and into another schema", async () => {
  const [dir, first, second] = ["data", "first.backup", "second.backup"].map((name) => join(folder, name));
  {
    await using old = await start({ name: "depot", storage: `file:${dir}` });
    await old.store.put("greeting", "hello");
    await old.tasks.create({ id: "print-1", type: "print" });
  }
  expect(await cli(`backup ${first} --dir ${dir} --log depot`)).toMatch(/^exit 0/);
  expect(await cli(`restore ${first}`)).toMatch(/^UsageError.*holds the log depot.*the application shop/);
  expect(await cli(`restore ${first} --log shop`)).toContain("nothing was restored");
  expect(await cli(`restore ${first} --storage ${urlOf()} --dir ${dir}`)).toContain("--dir cannot be used");
  expect(await cli(`restore ${first} --schema depot`)).toContain("Start the application with name: depot");
  {
    await using moved = await start({ name: "depot", schema: "depot" });
    await moved.store.put("farewell", "bye");
    expect(await cli(`backup ${second} --schema depot`)).toMatch(/^UsageError.*use pg_dump, or give --log/);
    expect(await cli(`backup ${second} --schema depot --log depot`)).toContain("now holds the log depot");
    expect(await cli(`backup ${folder} --schema depot --actors`)).toContain("use pg_dump");
  }
  await expect
    .poll(() => cli("doctor --schema depot --timeout-ms 500"))
    .toMatch(/^exit 1.*FAIL +tree +no replica has answered within 500 ms\s+→ start a replica/s);
  expect(await cli(`restore ${second} --schema copy --log copy`)).toMatch(/^exit 0/);
  await using copy = await start({ name: "copy", schema: "copy" });
  expect(await copy.store.get("greeting")).toMatchObject({ value: "hello" });
  expect(await copy.store.get("farewell")).toMatchObject({ value: "bye" });
  expect((await copy.tasks.explain("print-1")).state).toBe("waiting");
});
