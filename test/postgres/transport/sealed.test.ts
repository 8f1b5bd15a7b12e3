/** The secret with which an application seals its messages in PostgreSQL, and what other roles can see. */
import { Client, Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { type App, type AppOptions, startApp } from "../../../src/app.js";
import { TreeKeys } from "../../../src/tree/transport/postgres/tree-keys.js";
import { counter, recorder } from "../../app/shop.js";
import { runCli } from "../../cli/run-cli.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";

const MARKER = "DE02120300000000202051";

let server: Postgres;
let admin: Pool;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

const urlOf = (user: string): string => `postgresql://${user}@localhost/postgres?host=${server.folder}`;

async function start(schema: string, options: Partial<AppOptions> = {}): Promise<App> {
  const { logger } = recorder();
  const app = await startApp({ name: "shop", storage: server.connectionString, schema, logger, ...options });
  onTestFinished(() => app.stop());
  return app;
}

async function secretOf(schema: string): Promise<string> {
  const { rows } = await admin.query<{ secret: string }>(`select secret from ${schema}.transport_secret`);
  return rows[0]?.secret ?? expect.fail("there is no secret");
}

it("replicas that start together share one secret, which later starts keep and other schemas lack", async () => {
  const [creator, ...others] = await Promise.all([
    start("together"),
    start("together"),
    start("together", { tasks: { pay: () => "paid" } }),
  ]);
  expect(await creator.tasks.result((await creator.tasks.create({ type: "pay" })).id)).toBe("paid");
  const secret = await secretOf("together");
  for (const app of [...others, creator]) await app.stop();
  await Promise.all([start("together"), start("apart")]);
  expect(await secretOf("together")).toBe(secret);
  expect(await secretOf("apart")).not.toBe(secret);
});

it("puts neither data nor the secret into a notification, the text of a statement or the log", async () => {
  const { pool, statements, values } = countedPool(server.connectionString);
  const lines: unknown[] = [];
  const keep = (...line: unknown[]): void => void lines.push(line);
  const shared = { storage: pool, logger: { debug: keep, info: keep, warn: keep, error: keep } };
  const creator = await start("marked", shared);
  const keys = new TreeKeys(await secretOf("marked"), "marked", "shop");
  const notified: string[] = [];
  const listener = new Client({ connectionString: server.connectionString });
  await listener.connect();
  onTestFinished(() => listener.end());
  listener.on("notification", ({ payload = "" }) => notified.push(payload));
  for (const channel of [keys.publicChannel, keys.sharedChannel]) await listener.query(`listen ${channel}`);
  await start("marked", {
    ...shared,
    actors: [counter],
    tasks: { echo: () => MARKER },
    workflows: { executors: { echo: () => MARKER } },
  });
  for (const sender of new Set(notified.map((piece) => piece.split(" ")[1] ?? "")))
    await listener.query(`listen ${keys.channelOf(sender)}`);
  const { id } = await creator.tasks.create({ type: "echo", id: MARKER, input: MARKER });
  expect(await creator.tasks.result(id)).toBe(MARKER);
  await creator.store.put(MARKER, MARKER);
  await creator.workflows.start([{ id: "echo", input: MARKER }], { id: MARKER });
  await creator.actors.of(counter).send(MARKER, { type: "add" }, { create: {} });
  await listener.query("select");

  const decoded = notified.map((piece) => Buffer.from(piece.split(" ").at(-1) ?? "", "base64").toString("latin1"));
  expect(decoded.length).toBeGreaterThan(5);
  expect(decoded.join()).not.toMatch(new RegExp(`${MARKER}|marked\\.shop`));
  expect(JSON.stringify([...values.values()])).toContain(MARKER);
  expect(statements.join()).not.toContain(MARKER);
  expect(JSON.stringify([statements, lines])).not.toContain(await secretOf("marked"));
});

it("a role that may read the application's name gets no secret, and the command line names the grant", async () => {
  const app = await start("granted");
  await admin.query(`create role web login; grant usage on schema granted to web;
    grant select on granted.application, granted.replicas to web`);
  const { rows } = await admin.query("select a, r from granted.application a, granted.replicas r");
  expect(JSON.stringify(rows)).not.toContain(await secretOf("granted"));
  const args = ["tree", "--storage", urlOf("web"), "--schema", "granted"];
  expect((await runCli(args, { code: 1 })).stderr).toContain('grant select on "granted".transport_secret');
  await admin.query("grant select on granted.transport_secret to web");
  expect((await runCli(args)).stdout).toContain(app.node.path.split(".").at(-1));
});

it("a replica with a new secret does not start beside one with the deleted secret, but after its stop", async () => {
  const first = await start("rotated", { failoverMs: 4_000 });
  const secret = await secretOf("rotated");
  await admin.query("delete from rotated.transport_secret");
  const { stderr } = await runCli(["tree", "--storage", server.connectionString, "--schema", "rotated"], { code: 1 });
  expect(stderr).toContain("restart all of them if the secret was deleted");
  await expect(start("rotated")).rejects.toThrow(/has another secret, .*; stop all replicas/);
  await first.store.put("kept", 1);
  await first.stop();
  expect(await (await start("rotated")).store.get("kept")).toMatchObject({ value: 1 });
  expect(await secretOf("rotated")).not.toBe(secret);
});
