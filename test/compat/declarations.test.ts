/** Release 0.2.0 prints every setting, so it must not get the declarations of tasks as settings. */
import { expect, test } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { queryOnce } from "../support/postgres-replica.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease } from "./releases.js";

test(`0.2.0 logs no meta of a declaration, and the next root learns the declarations that it has ignored`, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("ffb50437")]);
  const lines: string[] = [];
  const note = (fields: object, message: string): void => void lines.push(JSON.stringify([fields, message]));
  const logger = { debug: note, info: note, warn: note, error: note };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };
  const sync = current.task("sync", current.operation<null, unknown>(), { meta: { token: "secret" } });
  const tasks = sync.handler(({ meta }) => meta);

  await using oldRoot = await previous.startApp(options);
  await using worker = await current.startApp({ ...options, canBeRoot: false, tasks });
  await using newRoot = await current.startApp(options);
  await oldRoot.stop();
  await expect.poll(() => newRoot.isRoot).toBe(true);

  const metaOfTaskFromSql = async (): Promise<unknown> => {
    const id = crypto.randomUUID();
    await queryOnce(postgres, `select fractal_tree.create_task('sync', null, '{"id": "${id}"}')`);
    return await newRoot.tasks.result(id);
  };
  await expect.poll(metaOfTaskFromSql).toEqual({ token: "secret" });
  await using rolledBack = await previous.startApp(options);
  expect([worker.isRoot, rolledBack.isRoot]).toEqual([false, false]);
  expect(lines.join()).not.toContain("secret");
});
