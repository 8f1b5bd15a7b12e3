/** `doctor` tells notifications that wait in the server from a server that is far away. */
import { beforeAll, expect, it } from "vitest";
import { Relay } from "../../../benchmarks/app/relay.js";
import { checkNotifications } from "../../../src/cli/doctor/notifications.js";
import { withSession } from "../../../src/cli/storage.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";

let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  // PostgreSQL ignores commit_delay without fsync.
  await withSession(server, PATIENCE_MS, (session) => session.query("alter system set fsync = on"));
  await server.restart(0);
  await withSession(server, PATIENCE_MS, (session) => session.query("create table orders (id integer)"));
  return () => server[Symbol.asyncDispose]();
});

it.each([
  { others: "do not notify", statement: "select", status: "ok" },
  { others: "notify", statement: "notify orders", status: "warn" },
])("a distant database whose slow commits $others gets the status $status", async ({ statement, status }) => {
  const { pool } = countedPool(server.connectionString);
  const ended = new AbortController();
  const write = async (): Promise<void> => {
    while (!ended.signal.aborted)
      await pool.query(
        `set commit_delay = 80000; set commit_siblings = 0; insert into orders values (1); ${statement}`,
      );
  };
  const writers = Array.from({ length: 4 }, write);
  await using relay = await Relay.start(server);
  relay.roundTripMs = 50;
  const finding = await withSession(relay, PATIENCE_MS, checkNotifications).finally(() => ended.abort());
  await Promise.all(writers);
  expect(finding).toMatchObject({ check: "notify", status });
});
