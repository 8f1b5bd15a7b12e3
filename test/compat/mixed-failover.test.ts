/** A replica of this release beside a root of the previous one, whose connections close. */
import { startApp } from "fractal-tree/app";
import { expect, test } from "vitest";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { runProgram } from "../tree/supervision/processes.js";
import { modulesOf, PREVIOUS } from "./releases.js";

test(`replaces a killed root of ${PREVIOUS} without an election, and frees its lock`, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const options = { name: "shop", storage: postgres.connectionString };
  const settings = JSON.stringify({ ...options, failoverMs: 120_000 });
  const { child, output } = runProgram("holding-replica.mjs", settings, ...(await modulesOf(PREVIOUS)));
  await expect.poll(output).toContain("holding");
  await using app = await startApp({ ...options, failoverMs: 100_000, logger: "silent" });
  child.kill("SIGKILL");
  // An election would take 45 seconds.
  await app.store.get("any", { timeoutMs: 30_000 });
  expect(app.isRoot).toBe(true);
  await using held = await app.locks.acquire("till", { timeoutMs: 30_000 });
  expect(held.names).toEqual(["till"]);
});
