/** Statements that were given up while they waited for a lock, on a real PostgreSQL. */
import { Pool } from "pg";
import { expect, it, onTestFinished } from "vitest";
import { postgresActors } from "../../../src/actors.js";
import { actor } from "../../actors/state/samples.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

it("cancels them, so that they do not use up the server's connections, and cancels no other", async () => {
  const postgres = await startPostgres(await findPostgres());
  const { connectionString } = postgres;
  const admin = new Pool({ connectionString }).on("error", () => {});
  const state = postgresActors({ connectionString, statementTimeoutMs: 500 });
  const blocker = await admin.connect();
  onTestFinished(async () => {
    blocker.release(true);
    await Promise.all([state.close(), admin.end()]);
    await postgres[Symbol.asyncDispose]();
  });
  const kind = await eventually(() => state.open("order"));
  const claim = await eventually(() => kind.claim(0));
  await blocker.query("begin; lock table fractal_tree.actors");
  const report = admin.query("select from fractal_tree.actors");
  await Promise.allSettled([claim.load(["a"]), claim.commit({ actors: [actor("a")] }), kind.announce?.("host", 0)]);
  const waiting = "select query from pg_stat_activity where wait_event_type = 'Lock'";
  await expect
    .poll(async () => (await admin.query(waiting)).rows)
    .toEqual([{ query: "select from fractal_tree.actors" }]);
  await blocker.query("commit");
  expect((await report).rowCount).toBe(0);
});
