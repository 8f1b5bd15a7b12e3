/** `startApp` in the two set-ups with NATS, and the change from one transport to the other. */
import { inspect } from "node:util";
import { connect } from "@nats-io/transport-node";
import { Pool } from "pg";
import { beforeAll, expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { failureOf, recorder, runShopTwice, startShop, useShop } from "../app/shop.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

let nats: string;
let storage: string;
let admin: Pool;

beforeAll(async () => {
  const [server, postgres] = await Promise.all([
    startNatsServer({ jetstream: true }),
    findPostgres().then(startPostgres),
  ]);
  [nats, storage] = [server.url, postgres.connectionString];
  admin = new Pool({ connectionString: storage });
  return async () => {
    await admin.end();
    await Promise.all([server.stop(), postgres[Symbol.asyncDispose]()]);
  };
});

const on = (name: string) => ({ name, storage, schema: name, failoverMs: 3_000 });

it.concurrent("runs the shop on JetStream", async () => {
  const setUp = { name: "streams", storage: "jetstream", nats };
  expect(await runShopTwice(setUp)).toEqual([]);
  const logged: object[] = [];
  const logger = { ...recorder().logger, info: (fields: object) => void logged.push(fields) };
  await (await startShop({ ...setUp, logger })).stop();
  expect(logged).toContainEqual(expect.objectContaining({ event: "app.storageOpened", isNew: false }));
});

// Each new stream waits before it gets a leader, and the first start once took these waits one after the other.
it.concurrent("creates the streams of new kinds before it waits for a root", async () => {
  const cancel = new AbortController();
  const info = (fields: { readonly event?: string }): void => {
    if (fields.event === "app.leading") cancel.abort(new Error("cancelled"));
  };
  const [logger, signal] = [{ ...recorder().logger, info }, cancel.signal];
  const starting = startShop({ name: "early", storage: "jetstream", nats, failoverMs: 3_000, logger, signal });
  await expect(starting).rejects.toThrow("cancelled");
  const connection = await connect({ servers: nats });
  const answer = await connection.request("$JS.API.STREAM.NAMES").finally(() => connection.close());
  const { streams } = answer.json<{ readonly streams: readonly string[] }>();
  expect(streams.filter((name) => /early.*counter/.test(name))).toHaveLength(8);
});

it.concurrent("runs the shop on PostgreSQL and NATS", async () => {
  expect(await runShopTwice({ name: "both", storage, nats })).toEqual([]);
});

it.concurrent("rejects a replica whose root works on another database, and admits one of the same", async () => {
  await using production = await startShop({ ...on("copied"), nats });
  const staging = { ...on("copied"), storage: storage.replace("/postgres?", "/template1?") };
  await expect(startShop({ ...staging, nats })).rejects.toThrow(
    "already runs on this NATS account with another database",
  );
  await using second = await startShop({ ...on("copied"), nats });
  await using apart = await startShop({ ...staging, nats: { servers: nats, namespace: "staging" } });
  expect([production.isRoot, second.isRoot, apart.isRoot]).toEqual([true, false, true]);
});

it.concurrent("rejects the other transport until all replicas have stopped, and keeps the data", async () => {
  const first = await startShop(on("moving"));
  await expect(startShop({ ...on("moving"), nats })).rejects.toThrow(/^nats must be left out.*stop all replicas/);
  await useShop(first, 1);
  await first.stop();
  expect((await admin.query("select from moving.replicas")).rowCount).toBe(0);
  await using second = await startShop({ ...on("moving"), nats });
  await expect(startShop(on("moving"))).rejects.toThrow(/^nats must be given.*uses NATS/);
  await useShop(second, 2);
});

it.concurrent("starts only one of two replicas that start at once on different transports", async () => {
  const starts = await Promise.allSettled([startApp(on("race")), startApp({ ...on("race"), nats })]);
  const started = starts.filter((start) => start.status === "fulfilled");
  await Promise.all(started.map(({ value }) => value.stop()));
  expect(started).toHaveLength(1);
});

it.concurrent("waits out the rows of dead replicas, also one from before the clock was set back", async () => {
  await (await startApp(on("dead"))).stop();
  await admin.query(`insert into dead.replicas values
    ('a', 'killed', 'postgres', now(), '500 ms'), ('b', 'ahead', 'postgres', now() + '1 day', '10 s')`);
  await using _ = await startApp({ ...on("dead"), nats });
  expect((await admin.query("select transport from dead.replicas")).rows).toEqual([{ transport: "nats" }]);
});

it.concurrent("stops a replica that finds the other transport in use after a long silence", async () => {
  const { logger, warnings } = recorder();
  await using silent = await startApp({ ...on("woken"), logger });
  await admin.query("update woken.replicas set id = 'other', transport = 'nats', lease = '1 hour'");
  const renewing = setInterval(() => void admin.query("update woken.replicas set renewed_at = now()"), 100);
  expect(await silent.ended.finally(() => clearInterval(renewing))).toBe("failed");
  expect(warnings).toMatchObject([{ event: "app.failed", message: expect.stringContaining("uses NATS") as string }]);
});

it.concurrent("waits for NATS within startTimeoutMs, and shows no password", async () => {
  const { logger, warnings } = recorder();
  const down = `nats://ann:hunter2@127.0.0.1:${await freePort()}`;
  const error = await failureOf(
    startApp({ name: "down", storage: "jetstream", nats: down, logger, startTimeoutMs: 1_500 }),
  );
  expect([error, ...warnings]).toMatchObject([{ code: "TRANSPORT_UNAVAILABLE" }, { event: "app.waiting" }]);
  expect(inspect([error, warnings], { depth: 9 })).not.toContain("hunter2");
});
