/** An application on PostgreSQL and NATS that confines its root's other children. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, logActors } from "../../src/actors.js";
import { liveActors } from "../../src/actors/live/live.js";
import { type App, type AppOptions, liveKind, startApp } from "../../src/app.js";
import { withBacklog } from "../../src/cli/backup/backlog-file.js";
import { dashboard } from "../../src/dashboard.js";
import { backupLog, createClient, createNode, type Grant, memoryLog, type Node } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { TOKEN_HEADER } from "../../src/operations/dashboard/wire.js";
import { postgresLog } from "../../src/postgres.js";
import { barriers, elections, replicas, schedules, stores, tasks, workstreams } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import { examined } from "../cli/doctor-kit.js";
import { runCli } from "../cli/run-cli.js";
import { sample } from "../support/sample.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const ITEMS_MAX = 6;
const WINDOW_SIZE = 2;
const GRANT: Grant = { owns: ["own/*"], creates: ["sale"], itemsMax: ITEMS_MAX };
const machine = createMachine({ on: { touch: {} } });
const order = actorKind("order", machine);

let nats: string;
let storage: string;
let applications = 0;

beforeAll(async () => {
  const [server, postgres] = await Promise.all([startNatsServer(), startPostgres(await findPostgres())]);
  nats = server.url;
  storage = postgres.connectionString;
  return () => Promise.all([server[Symbol.asyncDispose](), postgres[Symbol.asyncDispose]()]);
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Returns the options of a new application. Its name is also that of its tree and its schema. */
function newApplication(confine: (id: string) => Grant = () => GRANT) {
  const name = `hq${++applications}`;
  const parts = { root: { confine }, backlog: { windowSize: WINDOW_SIZE } };
  return { name, schema: name, storage, nats, logger: "silent", parts } satisfies AppOptions;
}

async function startShop(tree: string): Promise<Node> {
  const transport = await connectNats({ servers: nats, tree });
  const shop = createNode({ path: `${tree}.shop`, transport, autonomous: true, logger: "silent" });
  onTestFinished(() => shop.stop({ timeoutMs: 500 }).then(() => transport.close()));
  await shop.start();
  await shop.until("SYNCHRONIZED");
  return shop;
}

/** Creates tasks until the quota rejects one, and returns their ids. */
async function fillQuota(shop: Node): Promise<readonly string[]> {
  const ids: string[] = [];
  const fill = async (): Promise<void> => {
    while (ids.length <= ITEMS_MAX) ids.push((await tasks(shop).create({ type: "sale" })).id);
  };
  await expect(fill()).rejects.toMatchObject({ reason: "QUOTA_EXCEEDED", details: { grant: "itemsMax" } });
  return ids;
}

async function finishAll(app: App): Promise<void> {
  await using _ = await app.tasks.work({ sale: () => "booked" });
  await expect.poll(() => app.tasks.stats()).toMatchObject({ backlog: 0, tasks: { waiting: 0, running: 0 } });
}

test("confine is never asked about the replicas, their pool or clients", async () => {
  const asked = new Set<string>();
  const confine = (id: string): Grant => {
    asked.add(id);
    return GRANT;
  };
  const options = { ...newApplication(confine), actors: [order], tasks: { sale: () => "booked" } };
  await using _ = await startApp(options);
  await using second = await startApp(options);
  await second.actors.of(order).create("o1");
  expect(await (await second.tasks.create({ type: "sale" })).result).toBe("booked");
  const transport = await connectNats({ servers: nats, tree: options.name });
  onTestFinished(() => transport.close());
  await using client = createClient({ root: options.name, name: "tool", transport });
  await stores(client).put("anywhere", 1);
  expect([...asked]).toEqual([]);

  const shop = await startShop(options.name);
  await expect(stores(shop).get("anywhere")).rejects.toMatchObject({ reason: "FORBIDDEN" });
  expect([...asked]).toEqual(["shop"]);
});

describe("the quota of unfinished tasks", () => {
  test("counts those in the backlog, also under new roots, and frees those that end", async () => {
    const options = newApplication();
    await using first = await startApp(options);
    await using second = await startApp(options);
    const shop = await startShop(options.name);
    const ids = await fillQuota(shop);
    expect([ids.length, (await first.tasks.stats()).backlog]).toEqual([ITEMS_MAX, ITEMS_MAX - WINDOW_SIZE]);

    await tasks(shop).cancel(ids.at(-1) ?? "");
    expect(await fillQuota(shop)).toHaveLength(1);

    expect(first.isRoot).toBe(true);
    await first.stop();
    expect([await fillQuota(shop), second.isRoot]).toEqual([[], true]);

    await second.stop();
    await using third = await startApp(options);
    expect(await fillQuota(shop)).toEqual([]);

    await finishAll(third);
    expect(await fillQuota(shop)).toHaveLength(ITEMS_MAX);
  });
});

describe("after a restore", () => {
  type Options = ReturnType<typeof newApplication>;

  async function fillAndStop(options: Options): Promise<void> {
    await using _ = await startApp(options);
    await using shop = await startShop(options.name);
    await fillQuota(shop);
  }

  /** Returns the backup's file. */
  async function backUp({ name, schema }: Options): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), "confined-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    const file = join(folder, "hq.backup");
    const source = { connectionString: storage, schema };
    await using log = postgresLog(source);
    await withBacklog(source, { log: name, file }, () => backupLog(name, { log, file }));
    return file;
  }

  async function restore(options: Options, ...args: readonly string[]): Promise<App> {
    const schema = `${options.schema}_restored`;
    await runCli(["restore", ...args, "--storage", storage, "--schema", schema]);
    return await startApp({ ...options, schema });
  }

  /** Other tasks of the type wait in the backlog, so that the root cannot tell from its lanes that the shop has none. */
  async function freeShare(app: App, { name }: Options): Promise<number> {
    for (let count = 0; count < 2 * WINDOW_SIZE; count++) await app.tasks.create({ type: "sale" });
    return (await fillQuota(await startShop(name))).length;
  }

  test.for(sample([{ namesLog: false }, { namesLog: true }], 1))(
    "tasks in the backlog count until they end: %o",
    async ({ namesLog }) => {
      const options = newApplication();
      await fillAndStop(options);
      const flags = namesLog ? ["--log", options.name] : [];
      await using app = await restore(options, await backUp(options), ...flags);
      const shop = await startShop(options.name);
      expect(await fillQuota(shop)).toEqual([]);
      await finishAll(app);
      expect(await fillQuota(shop)).toHaveLength(ITEMS_MAX);
    },
  );

  test("tasks that --partial has given up do not count", async () => {
    const options = newApplication();
    await fillAndStop(options);
    const file = await backUp(options);
    await rm(`${file}.backlog`);
    await using app = await restore(options, file, "--partial");
    expect(await freeShare(app, options)).toBe(ITEMS_MAX - WINDOW_SIZE);
  });
});

test("a rejection is a warning in doctor and in the dashboard's list of problems", async () => {
  const options = newApplication();
  const { name } = options;
  await using app = await startApp(options);
  const shop = await startShop(name);
  await expect(stores(shop).put("prices/tea", 0)).rejects.toMatchObject({ reason: "FORBIDDEN" });
  const text = `${name}.shop may not write the key "prices/tea": add that to owns in the option confine of ${name}`;

  const said = await examined({ NATS_URL: nats }, "--tree", name, "--storage", storage, "--schema", name);
  expect(said).toMatch(/^exit 0\n/);
  expect(said).toContain(`\nhandlers warn ${text}`);

  const token = crypto.randomUUID();
  await using server = await dashboard(app.node, { token }).listen();
  const response = await fetch(new URL("?read=attention", server.url), { headers: { [TOKEN_HEADER]: token } });
  expect(await response.json()).toMatchObject([{ state: "warning", text, link: ["node", shop.path] }]);
});

test("a confined child is told at once that the other services cannot be granted", async () => {
  const everything = ["*"];
  const lists = ["owns", "reads", "creates", "works", "calls", "requests"];
  const options = newApplication(() => Object.fromEntries(lists.map((list) => [list, everything])));
  await using _ = await startApp({ ...options, actors: [order], workflows: {} });
  const shop = await startShop(options.name);
  const device = liveActors(shop).of(liveKind("device", machine));
  const uses: Readonly<Record<string, () => Promise<unknown>>> = {
    "create an actor": () => actors(shop).of(order).create("o1"),
    "read an actor": () => actors(shop).of(order).get("o1"),
    "list the kinds of actors": () => actors(shop).kinds(),
    "host actors": () => actors(shop).host([actorKind("cart", machine)], { state: logActors(memoryLog()) }),
    "send to a live actor": () => device.send("d2", { type: "touch" }),
    "count live actors": () => device.count(),
    "start a workflow": () => workflows(shop).start([{ id: "a" }]),
    "list workflows": () => workflows(shop).list(),
    "declare a schedule": () => schedules(shop).declare("tick", { everyMs: 60_000, task: { type: "sale" } }),
    "list schedules": () => schedules(shop).list(),
    "stand for election": () => elections(shop).elect("leader").next(),
    "watch an election": () => elections(shop).watch("leader").next(),
    "open a barrier": () => barriers(shop).open("gate", { participants: ["a"] }),
    "open workstreams": () => workstreams(shop).open("group", { streams: [{ id: "edit" }] }),
    "work on workstreams": () => workstreams(shop).work({ edit: async () => {} }),
    "follow the tree": () => shop.followTree(options.name),
  };
  for (const [name, use] of Object.entries(uses)) await expect(use(), name).rejects.toThrow("cannot be granted");

  // These two work within the child. A replica's writes never fail, so it warns instead.
  await using started = await device.start("d1");
  expect(started.id).toBe("d1");
  const warnings: string[] = [];
  const collect = ({ message }: Error): void => void warnings.push(message);
  process.on("warning", collect);
  onTestFinished(() => void process.off("warning", collect));
  replicas(shop).open("stock", { members: [shop.path, options.name] });
  await expect.poll(() => warnings).toContainEqual(expect.stringMatching(/replica stock .*cannot be granted/));
});
