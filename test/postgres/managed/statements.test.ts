/** Statements that get no answer, from a login that has taken another role. */
import { expect, it, onTestFinished } from "vitest";
import { APP_LEDGER } from "../../../src/app/storage/app-schema.js";
import { Database, type DatabaseOptions } from "../../../src/base/postgres/database.js";
import { eventually } from "../../support/eventually.js";
import { startPgBouncer } from "../../support/servers/pgbouncer.js";
import { managedServer } from "./server.js";

const HOUR_MS = 3_600_000;
const ONE = "select '1' as json";
const LOCKED = `${ONE} from pg_advisory_xact_lock_shared(1)`;
const WAITS = "wait_event_type = 'Lock'";

async function open(address: DatabaseOptions, silenceMs: number): Promise<Database> {
  const database = new Database(address, APP_LEDGER, 0, silenceMs);
  onTestFinished(() => database.close());
  await eventually(() => database.open());
  return database;
}

it.each(["a URL", "a user's pool"])("one timeout ends the busy and the idle silent connections of %s", async (kind) => {
  const { url, poolOf, proxy } = await managedServer();
  const address = kind === "a URL" ? { connectionString: url } : { pool: poolOf() };
  const [work, log] = [await open(address, HOUR_MS), await open(address, 1_000)];
  await Promise.all([1, 2, 3, 4, 5].map(() => work.rows(ONE)));
  proxy.freeze();
  const pending = work.rows(ONE).catch(String);
  await expect(log.heartbeat(ONE, [])).rejects.toThrow("did not answer");
  expect(await Promise.all([work.rows(ONE), work.heartbeat(ONE, [])])).toEqual([[1], [1]]);
  expect(await pending).toContain("fallen silent");
});

it.each(["directly", "behind a pooler"])("a timeout cancels its statement and spares a slow one, %s", async (how) => {
  const { url, postgres, sql } = await managedServer();
  await using pooler = await startPgBouncer(postgres);
  const address = { connectionString: how === "directly" ? url : pooler.connectionString };
  const [work, log] = [await open(address, HOUR_MS), await open(address, 1_000)];
  await sql("select pg_advisory_lock(1)");
  const slow = work.rows(LOCKED).catch(String);
  for (let round = 0; round < 2; round++) await expect(log.heartbeat(LOCKED, [])).rejects.toThrow("1000 ms");
  await expect.poll(() => sql(`select from pg_stat_activity where ${WAITS}`)).toHaveLength(1);
  await sql("select pg_advisory_unlock(1)");
  expect(await slow).toEqual([1]);
});

it("cancels a long read whose caller gives up, and keeps the connection's role", async () => {
  const { poolOf, sql, sessions } = await managedServer();
  const pool = poolOf({ max: 1 });
  const database = await open({ pool }, HOUR_MS);
  await sql("select pg_advisory_lock(1)");
  const caller = new AbortController();
  const reading = database.longRead(LOCKED, [], { timeoutMs: HOUR_MS, beginMs: HOUR_MS, signal: caller.signal });
  await expect.poll(() => sessions(WAITS)).toBe(1);
  caller.abort();
  await expect(reading).rejects.toThrow("gave up");
  await expect.poll(() => sessions(WAITS)).toBe(0);
  expect((await pool.query("select current_user")).rows).toEqual([{ current_user: "shop" }]);
});

it("leaves no more stalled commits on the server than the pool has connections", async () => {
  const { poolOf, sql, sessions } = await managedServer();
  const database = await open({ pool: poolOf({ max: 4 }) }, 1_000);
  const awaitStandbys = async (names: string): Promise<void> => {
    await sql(`alter system set synchronous_standby_names = '${names}'`);
    await sql("select pg_reload_conf()");
  };
  const write = (): Promise<unknown> => database.rows("insert into fractal_tree.notes default values");
  await database.rows("create table fractal_tree.notes ()");
  await awaitStandbys("missing");
  await eventually(() => expect(write()).rejects.toThrow("did not answer"));
  const errors = await Promise.all(Array.from({ length: 12 }, () => write().catch(String)));
  expect(await sessions("wait_event = 'SyncRep'")).toBeLessThanOrEqual(4);
  expect(errors.at(-1)).toContain("earlier commits");
  await awaitStandbys("");
  expect(await eventually(write)).toEqual([]);
});
