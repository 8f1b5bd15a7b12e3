/** The start of a run while the database is down. */
import { expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { findPostgres, startPostgres } from "../support/postgres.js";

it("waits for a given timeoutMs, and stores each run once", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const executors = { greet: () => "hello" };
  await using app = await startApp({
    name: "shop",
    storage: postgres.connectionString,
    logger: "silent",
    workflows: { executors },
  });
  const { workflows } = app;
  const steps = [{ id: "greet" }];
  await workflows.define({ name: "welcome", steps });
  await postgres.crash();
  const wait = { timeoutMs: 600_000 };
  const patient = Promise.allSettled([
    workflows.start(steps, wait),
    workflows.start({ name: "welcome" }, wait),
    workflows.run(steps, wait),
  ]);
  await Promise.all([
    expect(workflows.start(steps)).rejects.toMatchObject({ name: "StateManagerError" }),
    expect(workflows.start({ name: "welcome" }, { timeoutMs: 7_000 })).rejects.toMatchObject({
      name: "WaitTimeoutError",
    }),
  ]);
  await postgres.restart(0);
  expect((await patient).map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "fulfilled"]);
  expect(await workflows.list()).toHaveLength(3);
});
