/** The start of a run while the database is down. */
import { Client } from "pg";
import { it } from "vitest";
import { startApp } from "../../../src/app.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const STEPS = [{ id: "greet" }];

/** An application that has defined the workflow "welcome". */
async function startShop(storage: string) {
  const executors = { greet: () => "hello" };
  const app = await startApp({ name: "shop", storage, logger: "silent", workflows: { executors } });
  await app.workflows.define({ name: "welcome", steps: STEPS });
  return app;
}

it("stores no run whose definition is read only after an outage has outlasted its timeoutMs", async ({ expect }) => {
  await using postgres = await startPostgres(await findPostgres());
  await using app = await startShop(postgres.connectionString);
  const { workflows } = app;
  const admin = new Client(postgres.connectionString);
  await admin.connect();
  await using _ = { [Symbol.asyncDispose]: () => admin.end() };
  const table = "fractal_tree.workflow_definitions";
  await admin.query(`begin; lock table ${table}`);
  const late = workflows.start({ name: "welcome" }, { timeoutMs: 4_000 }).catch((error: unknown) => error);
  // The first read loses its connection, and the second one waits for the lock.
  const endReader = `select pg_terminate_backend(pid) from pg_locks where relation = '${table}'::regclass and not granted`;
  await expect.poll(async () => (await admin.query(endReader)).rowCount).toBeGreaterThan(0);
  expect(await late).toMatchObject({ name: "WaitTimeoutError" });
  await admin.query("commit");
  const { id } = await workflows.run({ name: "welcome" });
  expect(await workflows.list()).toMatchObject([{ id }]);
});

it.concurrent("waits for a given timeoutMs, and stores each run once", async ({ expect }) => {
  await using postgres = await startPostgres(await findPostgres());
  await using app = await startShop(postgres.connectionString);
  const { workflows } = app;
  await postgres.crash();
  const wait = { timeoutMs: 600_000 };
  const patient = Promise.allSettled([
    workflows.start(STEPS, wait),
    workflows.start({ name: "welcome" }, wait),
    workflows.run(STEPS, wait),
  ]);
  await Promise.all([
    expect(workflows.start(STEPS)).rejects.toMatchObject({ name: "StateManagerError" }),
    expect(workflows.start({ name: "welcome" }, { timeoutMs: 7_000 })).rejects.toMatchObject({
      name: "WaitTimeoutError",
    }),
  ]);
  await postgres.restart(0);
  expect((await patient).map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "fulfilled"]);
  expect(await workflows.list()).toHaveLength(3);
});

it.concurrent("still starts a run whose first read is slower than its timeoutMs", async ({ expect }) => {
  await using postgres = await startPostgres(await findPostgres());
  await using app = await startShop(postgres.connectionString);
  const { workflows } = app;
  const admin = new Client(postgres.connectionString);
  await admin.connect();
  await using _ = { [Symbol.asyncDispose]: () => admin.end() };
  await admin.query("begin; lock table fractal_tree.workflow_definitions");
  const impatient = workflows.run({ name: "welcome" }, { id: "slow", timeoutMs: 1 });
  await expect(impatient).rejects.toThrow("may still be written");
  await admin.query("commit");
  await expect.poll(() => workflows.list()).toMatchObject([{ id: "slow", status: "completed" }]);
});

it.concurrent("reports a timeout also if it falls on the end of a pause between two attempts", async ({ expect }) => {
  await using postgres = await startPostgres(await findPostgres());
  await using app = await startShop(postgres.connectionString);
  await postgres.crash();
  // Timers of this length fire up to 160 ms late, and the range covers several pauses.
  const timeoutsMs = Array.from({ length: 300 }, (_, index) => 5_200 + 10 * index);
  const start = (timeoutMs: number) =>
    app.workflows.start({ name: "welcome" }, { timeoutMs }).catch(({ name }: Error) => name);
  const outcomes = new Set(await Promise.all(timeoutsMs.map(start)));
  await postgres.restart(0);
  expect([...outcomes]).toEqual(["WaitTimeoutError"]);
});
