/** `fractal-tree site` against a head office on real NATS and PostgreSQL. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type App, linkTasks, startApp } from "../../src/app.js";
import { createNode } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { tasks } from "../../src/services.js";
import { sized } from "../support/sample.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { reusingCli, shopCli } from "./run-cli.js";

const SITE = "shop.north.s1";
const QUOTA = 5;

let server: NatsServer;
let postgres: Postgres;
let office: App;

beforeAll(async () => {
  server = await startNatsServer();
  postgres = await startPostgres(await findPostgres());
  const parts = { root: { confine: () => ({ creates: ["sale"], works: ["refund"], itemsMax: QUOTA }) } };
  office = await startApp({
    name: "shop",
    storage: postgres.connectionString,
    nats: server.url,
    logger: "silent",
    parts,
  });
});
afterAll(async () => {
  await office.stop();
  await Promise.all([server.stop(), postgres[Symbol.asyncDispose]()]);
});

const runCli = reusingCli();
const cli = shopCli(() => server.url, runCli);
const commandOf = (line: string): string[] => [...line.split(" "), "--tree", "shop", "--servers", server.url];
const doctor = async (): Promise<string> => (await runCli(commandOf("doctor"), { code: "any" })).stdout;
const countsOf = async (type: string) => (await office.tasks.stats({ type })).tasks;
const refund = (id: string, site: string): Promise<unknown> =>
  office.tasks.create({ id, type: "refund", needs: { site } });

test("previews and closes a site, which frees its region's quota", async () => {
  const transport = await connectNats({ servers: server.url, tree: "shop" });
  onTestFinished(() => transport.close());
  await using region = createNode({ path: "shop.north", transport, logger: "silent" });
  await region.start();
  await using site = createNode({ path: SITE, transport, autonomous: true, logger: "silent" });
  await site.start();
  await using till = await startApp({ name: "till", storage: "memory", logger: "silent" });
  linkTasks(till, site, { up: ["sale"], down: ["refund"] });
  await refund("taken", SITE);
  for (let sales = 0; sales < QUOTA; sales++) await till.tasks.create({ type: "sale" });
  await expect.poll(() => countsOf("sale")).toMatchObject({ waiting: QUOTA });
  await expect.poll(() => countsOf("refund")).toMatchObject({ running: 1 });
  expect(await cli(`site close ${SITE} --yes`, 1)).toContain("still connected");

  await site.stop();
  await expect.poll(() => countsOf("refund")).toMatchObject({ running: 0 });
  await office.tasks.work({ sale: () => {} });
  await expect.poll(() => countsOf("sale")).toMatchObject({ completed: QUOTA });
  await refund("unsent", SITE);
  const { stdout: preview } = await runCli(commandOf(`site close ${SITE}`), { code: 1 });
  expect(preview).toMatch(
    /release 5 copies, and cancel 2 tasks\n.*unsent.*may have run.*\n {2}taken \(refund\)\n.*--yes/s,
  );
  await expect(tasks(region).create({ type: "sale" })).rejects.toMatchObject({ reason: "QUOTA_EXCEEDED" });
  expect(await doctor()).toContain(`link of ${SITE}`);

  expect(await cli(`site close ${SITE} --yes`)).toMatch(/taken \(refund\)\n.*2 tasks cancelled, 5 copies released\n$/);
  await tasks(region).create({ type: "sale" });
  expect(await doctor()).not.toContain(`link of ${SITE}`);
});

// More than the 3,000 tasks of the root's window.
const MANY = sized({ sample: 3_500, whole: 10_000 });

test(`cancels ${MANY} tasks, also in the backlog, and none of a neighbour`, async () => {
  await Promise.all(
    Array.from({ length: MANY + MANY / 10 }, (_, n) => refund(`r${n}`, n % 11 === 0 ? "shop.s20" : "shop.s2")),
  );
  expect((await office.tasks.stats()).backlog).toBeGreaterThan(0);
  const { stdout: preview } = await runCli(commandOf("site close shop.s2 --json"), { code: 1 });
  expect(JSON.parse(preview)).toHaveProperty("unfinished.length", MANY);
  expect(JSON.parse(await cli("site close shop.s2 --yes --json"))).toMatchObject({
    action: "site.close",
    count: MANY,
  });
  expect(await countsOf("refund")).toMatchObject({ waiting: MANY / 10 });
});

test("rejects a misspelled path", async () => {
  expect(await cli("site close shop.nroth.s1 --yes", 1)).toContain("check the path");
});
