/** A stopping root asks replicas of the other release which of them is to follow it. */
import { expect, test } from "vitest";
import { operation, task } from "../../src/app.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease } from "./releases.js";

test("a root resigns to the newest candidate, from release 9c5d8c58 and back", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("9c5d8c58")]);
  const errors: string[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (_: object, message: string) => errors.push(message) };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };

  await using first = await previous.startApp(options);
  await using second = await current.startApp(options);
  await first.stop();
  await expect.poll(() => second.isRoot).toBe(true);

  await using older = await current.startApp(options);
  await using third = await previous.startApp(options);
  // It rejects the question that the root puts to a replica which is no candidate.
  await using caller = await previous.startApp({ ...options, canBeRoot: false });
  await second.stop();
  await expect.poll(() => third.isRoot).toBe(true);
  expect([older.isRoot, caller.isRoot]).toEqual([false, false]);
  expect(errors).toEqual([]);
});

test(`a declaration that work has published under a root of 0.2.0 applies under its successor`, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("ffb50437")]);
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS };
  const declare = (max: number) => task("sync", operation<null, void>(), { limit: { key: "partner", max } });
  let running = 0;
  const run = ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    running += 1;
    return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
  };

  await using old = await previous.startApp(options);
  await using app = await current.startApp(options);
  await app.tasks.work(declare(2).handler(run), { slots: 2, finishOnStop: false });
  await old.stop();
  await Promise.all([app.tasks.create(declare(1), null), app.tasks.create(declare(1), null)]);
  await expect.poll(() => running).toBe(2);
});
