/** The URLs and the poolers of hosted databases. */
import { Client } from "pg";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { Checkout } from "../../src/base/postgres/checkout.js";
import { serverUrlsOf } from "../../src/base/postgres/connection-url.js";
import { createPool } from "../../src/base/postgres/database.js";
import { isOutage, isTooManyConnections, toStateError } from "../../src/base/postgres/errors.js";
import { queryJson, type SqlPool } from "../../src/base/postgres/session.js";
import { startShop, useShop } from "../app/shop.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

let one: Postgres;
let other: Postgres;

beforeAll(async () => {
  one = await startPostgres(await findPostgres());
  other = await startPostgres(await findPostgres());
});
afterAll(() => Promise.all([one[Symbol.asyncDispose](), other[Symbol.asyncDispose]()]));

async function setReadOnly({ connectionString }: Postgres, isReadOnly: boolean): Promise<void> {
  const client = new Client({ connectionString });
  await client.connect();
  await client.query("set default_transaction_read_only = off");
  await client.query(`alter role test set default_transaction_read_only = ${isReadOnly}`);
  await client.query("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'fractal-tree'");
  await client.end();
}

function urlOf(...folders: readonly string[]): string {
  return `postgresql://test@${folders.map(encodeURIComponent).join()}/postgres?target_session_attrs=read-write`;
}

async function folderOf(pool: SqlPool): Promise<string | undefined> {
  const checkout = await Checkout.from(pool, PATIENCE_MS);
  const statement = "select to_json(current_setting('unix_socket_directories'))::text as json";
  return (await queryJson<string>(checkout, statement).finally(() => checkout.release(true)))[0];
}

it("a pool over several hosts follows the one that accepts writes", async () => {
  const pool = await createPool(urlOf(`${one.folder}/none`, one.folder, other.folder), 2);
  onTestFinished(() => pool.end());
  await Promise.all([setReadOnly(one, true), setReadOnly(other, false)]);
  expect(await folderOf(pool)).toBe(other.folder);
  await setReadOnly(other, true);
  expect(isOutage(toStateError(await folderOf(pool).catch((error: unknown) => error), []))).toBe(true);
  await setReadOnly(one, false);
  expect(await folderOf(pool)).toBe(one.folder);
});

it("a host that is down does not hide a wrong database name", async () => {
  const pool = await createPool(urlOf(`${one.folder}/none`, one.folder).replace("/postgres?", "/typo?"), 1);
  onTestFinished(() => pool.end());
  await expect(pool.connect()).rejects.toMatchObject({ code: "3D000" });
});

it("an application runs on a URL whose first host is read-only", async () => {
  await Promise.all([setReadOnly(one, true), setReadOnly(other, false)]);
  await using app = await startShop({ storage: urlOf(one.folder, other.folder) });
  await useShop(app, 1);
  expect(app.health.ready).toBe(true);
});

it.for([
  ["postgres://u:p,q@a:1,[::1]:2/d?x=1", ["postgres://u:p,q@a:1/d?x=1", "postgres://u:p,q@[::1]:2/d?x=1"]],
  ["postgres:///d?host=a,b&port=1,2", ["postgres:///d?host=a&port=1", "postgres:///d?host=b&port=2"]],
  ["postgres://a/d?sslrootcert=system", ["postgres://a/d?sslmode=verify-full"]],
  ["postgres://a/d?sslmode=require&sslrootcert=system&x=1", ["postgres://a/d?x=1&sslmode=verify-full"]],
  ["postgres://a/d?sslrootcert=system.pem", ["postgres://a/d?sslrootcert=system.pem"]],
  ["postgres://u:1,secret/x@a/d", ["postgres://u:1,secret/x@a/d"]],
  ["postgres://u:1,secret?x@a/d", ["postgres://u:1,secret?x@a/d"]],
] as const)("translates %s for pg", ([url, urls]) => {
  expect(serverUrlsOf(url)).toEqual(urls);
});

it.for([
  ["08P01", "no more connections allowed (max_client_conn)"],
  ["08P01", "client connections exceeded (max_db_client_connections)"],
  ["08P01", "client connections exceeded (max_user_client_connections)"],
  ["XX000", "(EMAXCONNSESSION) max clients reached in session mode - max clients are limited to pool_size: 15"],
  ["XX000", "(EMAXCONN) max client connections reached, limit: 200"],
  ["XX000", "MaxClientsInSessionMode: max clients reached - in Session mode max clients are limited to pool_size"],
  ["XX000", "Max client connections reached"],
] as const)("waits at a pooler's limit: %s %s", ([code, message]) => {
  const error = Object.assign(new Error(message), { code });
  expect(isTooManyConnections(error)).toBe(true);
  expect(isOutage(toStateError(error, []))).toBe(true);
});

it.for([
  ["XX000", "(ECHECKOUTTIMEOUT) unable to check out connection from the pool after 60000ms", true, "server runs"],
  ["XX000", "Tenant or user not found", false, "names the project"],
  ["XX000", "SSL connection is required", false, "add sslmode"],
  [undefined, "SASL: SCRAM-SERVER-FIRST-MESSAGE: client password must be a string", false, "PGPASSWORD"],
] as const)("explains %s %s", ([code, message, mayPass, remedy]) => {
  const error = toStateError(Object.assign(new Error(message), { code }), []);
  expect([isOutage(error), error.message]).toEqual([mayPass, expect.stringContaining(remedy)]);
});
