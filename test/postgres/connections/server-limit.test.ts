/** The server grants fewer connections than the pools would open. */
import { setImmediate } from "node:timers/promises";
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { Checkout } from "../../../src/base/postgres/checkout.js";
import { serverLimitOf } from "../../../src/base/postgres/server-limit.js";
import { startShop, useShop, welcome } from "../../app/shop.js";
import { eventually } from "../../support/eventually.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { sample } from "../../support/sample.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";

let server: Postgres;
let admin: Pool;
let roles = 0;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

/** Returns the URL of a new role, and of its database. */
async function limitedTo(connections: number): Promise<string> {
  const name = `shop${++roles}`;
  await admin.query(`create role ${name} login connection limit ${connections}`);
  await admin.query(`create database ${name} owner ${name}`);
  return `postgresql://${name}@localhost/${name}?host=${server.folder}`;
}

function poolOf(connectionString: string): Pool {
  const pool = new Pool({ connectionString, idleTimeoutMillis: 0 });
  onTestFinished(() => pool.end());
  return pool;
}

it.for(sample(["a URL", "a pool"], 1))("a burst takes turns on the connections of a replica with %s", async (kind) => {
  const url = await limitedTo(5);
  await using app = await startShop({ storage: kind === "a URL" ? url : poolOf(url) });
  // Writes share statements, whereas each of these reads takes a connection.
  const lists = await Promise.all(Array.from({ length: 40 }, () => app.workflows.list()));
  expect(lists.flat()).toEqual([]);
  const runs = await Promise.all(Array.from({ length: 40 }, () => app.workflows.of(welcome).run({ name: "Ada" })));
  expect(runs.map(({ output }) => output)).toEqual(runs.map(() => ({ text: "hello Ada" })));
});

it.for(sample(["a pool", "a URL"], 1))(
  "a later start with %s needs no more connections than the first",
  async (kind) => {
    const url = await limitedTo(4);
    for (const visit of [1, 2]) {
      const pool = new Pool({ connectionString: url, idleTimeoutMillis: 0 });
      await using _ = { [Symbol.asyncDispose]: () => pool.end() };
      await using app = await startShop({ storage: kind === "a URL" ? url : pool });
      await useShop(app, visit);
      expect(app.isRoot).toBe(true);
    }
  },
);

it("a heartbeat gets the next free connection before work that has waited longer", async () => {
  const pool = poolOf(await limitedTo(1));
  const held = await Checkout.from(pool, PATIENCE_MS);
  const order: string[] = [];
  const use = async (name: string): Promise<void> => {
    const checkout = await Checkout.from(pool, PATIENCE_MS, undefined, name === "heartbeat");
    order.push(name);
    checkout.release(false);
  };
  const uses = [use("first")];
  while (serverLimitOf(pool).rejection === undefined) await setImmediate();
  uses.push(use("second"), use("heartbeat"));
  held.release(false);
  await Promise.all(uses);
  expect(order).toEqual(["heartbeat", "first", "second"]);
});

it("a wait for a connection ends with the server's reason, and the pool grows once it may", async () => {
  const pool = poolOf(await limitedTo(1));
  const held = await Checkout.from(pool, PATIENCE_MS);
  await eventually(() => expect(Checkout.from(pool, 100)).rejects.toMatchObject({ code: "53300" }));
  const waiting = Checkout.from(pool, PATIENCE_MS);
  await admin.query(`alter role shop${roles} connection limit 2`);
  (await waiting).release(false);
  held.release(false);
  expect(pool.idleCount).toBe(2);
});

it("a pool without a connection gets one from another pool of the process", async () => {
  const url = await limitedTo(3);
  const [work, log] = [poolOf(url), poolOf(url)];
  const checkouts = [];
  for (let count = 0; count < 3; count++) checkouts.push(await Checkout.from(work, PATIENCE_MS));
  for (const checkout of checkouts) checkout.release(false);
  const checkout = await eventually(() => Checkout.from(log, PATIENCE_MS));
  checkout.release(false);
  expect(work.totalCount).toBeLessThan(3);
});

it("all callers fail if the server grants no connection", async () => {
  const pool = poolOf(await limitedTo(0));
  const results = await Promise.allSettled([1, 2, 3].map(() => Checkout.from(pool, 10 * PATIENCE_MS)));
  expect(results).toMatchObject(results.map(() => ({ reason: { code: "53300" } })));
});
