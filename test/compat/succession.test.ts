/** A stopping root asks replicas of the other release which of them is to follow it. */
import { expect, test } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease, PREVIOUS } from "./releases.js";

test("a root resigns to the newest candidate, from the previous release and back", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  const errors: string[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (_: object, message: string) => errors.push(message) };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };

  await using first = await previous.startApp(options);
  await using second = await current.startApp(options);
  await first.stop();
  await expect.poll(() => second.isRoot).toBe(true);

  await using older = await current.startApp(options);
  await using third = await previous.startApp(options);
  await using caller = await previous.startApp({ ...options, canBeRoot: false });
  await second.stop();
  await expect.poll(() => third.isRoot).toBe(true);
  expect([older.isRoot, caller.isRoot]).toEqual([false, false]);
  expect(errors).toEqual([]);
});
