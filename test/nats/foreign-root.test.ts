/** A replica and the root of another database, where that root is far away, silent or late. */
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from "node:net";
import { connect } from "@nats-io/transport-node";
import { Pool } from "pg";
import { beforeAll, expect, it } from "vitest";
import { type App, type AppOptions, operation, startApp, task } from "../../src/app.js";
import { clientPermissions, formatNatsPermissions, natsPermissions } from "../../src/nats.js";
import { failureOf, recorder } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

const CONFLICT = "already runs on this NATS account with another database";
const mail = task("mail", operation<string, void>());
const schedules = { trial: { cron: "0 2 * * *", task: mail, input: "test mail" } };

let server: NatsServer;
let storage: string;
let admin: Pool;

beforeAll(async () => {
  const [nats, postgres] = await Promise.all([startNatsServer(), findPostgres().then(startPostgres)]);
  [server, storage] = [nats, postgres.connectionString];
  admin = new Pool({ connectionString: storage });
  return async () => {
    await admin.end();
    await Promise.all([server.stop(), postgres[Symbol.asyncDispose]()]);
  };
});

function production(name: string, port = server.port): AppOptions<{ trial: string }> {
  return { name, storage, schema: name, nats: `nats://127.0.0.1:${port}`, failoverMs: 3_000, logger: "silent" };
}

function laptop(name: string, port = server.port): AppOptions<{ trial: string }> {
  return { ...production(name, port), schema: `${name}_laptop`, schedules };
}

async function scheduleNamesOf(app: App): Promise<readonly string[]> {
  return (await app.schedules.list()).map(({ name }) => name);
}

async function startMonitor(subject: string): Promise<AsyncDisposable> {
  const connection = await connect({ servers: server.url });
  connection.subscribe(subject, { callback: () => {} });
  await connection.flush();
  return { [Symbol.asyncDispose]: () => connection.close() };
}

/** A line to the server with a round trip of 800 ms. */
async function startSlowLine(): Promise<Disposable & { readonly port: number }> {
  const forward = (from: Socket, to: Socket): void => {
    from.on("data", (chunk) => setTimeout(() => to.write(chunk), 400));
    from.on("close", () => to.destroy());
    from.on("error", () => {});
  };
  const line = createServer((near) => {
    const far = connectTcp(server.port, "127.0.0.1");
    forward(near, far);
    forward(far, near);
  });
  await once(line.listen(0, "127.0.0.1"), "listening");
  return { port: (line.address() as AddressInfo).port, [Symbol.dispose]: () => void line.close() };
}

it.concurrent.each(["far", "monitored"])("rejects a distant replica before it competes (%s)", async (name) => {
  await using _ = name === "monitored" ? await startMonitor("ft.monitored.>") : null;
  await using shop = await startApp(production(name));
  using line = await startSlowLine();
  const events: unknown[] = [];
  const logger = { ...recorder().logger, info: ({ event }: { readonly event?: string }) => void events.push(event) };
  await expect(startApp({ ...laptop(name, line.port), logger })).rejects.toThrow(CONFLICT);
  expect(events).toEqual([]);
  expect(await scheduleNamesOf(shop)).toEqual([]);
});

it.concurrent("waits for a paused root, and then rejects the replica", async () => {
  await using line = await startTcpProxy(server.port);
  await using shop = await startApp({ ...production("paused", line.port), failoverMs: 30_000 });
  line.pause();
  const { logger, warnings } = recorder();
  const starting = failureOf(startApp({ ...laptop("paused"), logger }));
  await eventually(() => expect(warnings).toMatchObject([{ event: "app.waiting" }]));
  line.resume();
  expect(String(await starting)).toContain(CONFLICT);
  expect(shop.isRoot).toBe(true);
});

it.concurrent("rejects a replica that has waited for a root, when that of another database appears", async () => {
  const starting = failureOf(startApp({ ...laptop("late"), canBeRoot: false }));
  await eventually(async () => expect((await admin.query("select from late_laptop.replicas")).rowCount).toBe(1));
  await using shop = await startApp(production("late"));
  expect(String(await starting)).toContain(CONFLICT);
  expect(await scheduleNamesOf(shop)).toEqual([]);
});

it.concurrent("stops a running replica whose only root is now that of another database", async () => {
  const ownRoot = await startApp(laptop("left"));
  await using worker = await startApp({ ...laptop("left"), canBeRoot: false });
  await ownRoot.stop();
  await using shop = await startApp(production("left"));
  expect(await worker.ended).toBe("failed");
  expect(await scheduleNamesOf(shop)).toEqual([]);
});

it.concurrent("keeps running replicas that have a peer, and gives the other database's root no schedule", async () => {
  const { logger, warnings } = recorder();
  const ownRoot = await startApp(laptop("paired"));
  await using worker = await startApp({ ...laptop("paired"), canBeRoot: false, logger });
  await using _ = await startApp({ ...laptop("paired"), canBeRoot: false });
  await ownRoot.stop();
  await using shop = await startApp(production("paired"));
  const conflict = expect.objectContaining({ message: expect.stringContaining(CONFLICT) as unknown }) as unknown;
  const warning = expect.objectContaining({ event: "app.settingsDelayed", err: conflict }) as unknown;
  await eventually(() => expect(warnings).toContainEqual(warning));
  expect(await scheduleNamesOf(shop)).toEqual([]);
  await worker.stop();
  expect(await worker.ended).toBe("stopped");
});

it.concurrent("admits a replica while the row of its own root is missing for a moment", async () => {
  await using root = await startApp(production("unlisted"));
  await admin.query("update unlisted.replicas set id = 'other'");
  await using _ = await startApp({ ...production("unlisted"), canBeRoot: false, schedules });
  expect(await scheduleNamesOf(root)).toEqual(["trial"]);
});

it.concurrent.each([
  ["alone", "nothing"],
  ["tree", "ft.tree.>"],
  ["asks", "ft.asks.ask.>"],
])("starts a first replica (%s) without the long wait beside a subscriber to %s", async (name, subject) => {
  await using _ = await startMonitor(subject);
  const { logger, warnings } = recorder();
  await using app = await startApp({ ...production(name), logger });
  expect([app.isRoot, warnings]).toEqual([true, []]);
});

it.concurrent("starts beside the subscription of a vanished root, and waits only if no row explains it", async () => {
  await (await startApp(production("vanished"))).stop();
  await using _ = await startMonitor("ft.vanished.ask.vanished.>");
  await admin.query("insert into vanished.replicas values ('a', 'gone', 'nats', now() - interval '1 minute', '3 s')");
  const { logger, warnings } = recorder();
  await (await startApp({ ...production("vanished"), logger })).stop();
  expect(warnings).toEqual([]);
  await (await startApp({ ...production("vanished"), logger, startTimeoutMs: 16_000 })).stop();
  expect(warnings).toMatchObject([{ event: "app.waiting" }]);
});

it.concurrent.each([true, false])("guards a restricted user (may be a client: %s)", async (mayAsk) => {
  const name = mayAsk ? "asking" : "mute";
  const direct = [`${name}.replicas`, `${name}.replicas.*`];
  const lists = [natsPermissions(name, { tree: name, subtree: true, direct, directTo: direct })];
  if (mayAsk) lists.push(clientPermissions({ tree: name, root: name, name: "replica" }));
  const permissions = formatNatsPermissions({
    publish: { allow: lists.flatMap(({ publish }) => publish.allow) },
    subscribe: { allow: lists.flatMap(({ subscribe }) => subscribe.allow) },
  });
  const config = `authorization { users = [{ user: app, password: secret, ${permissions} }] }`;
  await using restricted = await startNatsServer({ config });
  const nats = { servers: restricted.url, user: "app", pass: "secret" };
  const { logger, warnings } = recorder();
  await using shop = await startApp({ ...production(name), nats, logger });
  expect(warnings).toEqual([]);
  await expect(startApp({ ...laptop(name), nats, canBeRoot: false })).rejects.toThrow(CONFLICT);
  expect(await scheduleNamesOf(shop)).toEqual([]);
});
