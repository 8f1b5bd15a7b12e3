/** The counts of the tasks' list and of its bulk dialogs, for an application whose tasks are also in PostgreSQL's tables. */
import { expect, test } from "vitest";
import { startApp } from "../../../src/app.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { PATIENCE_MS } from "../../support/patience.js";

const DAY_MS = 86_400_000;

test("each task counts once, in memory, in the backlog or among the records", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const fail = (): Promise<never> => Promise.reject(new Error("down"));
  const storage = postgres.connectionString;
  await using app = await startApp({ name: "shop", storage, logger: "silent", tasks: { mail: fail, fax: fail } });
  const create = (count: number, task: { readonly type: string; readonly delayMs?: number }): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, () => app.tasks.create({ ...task, retry: { maxAttempts: 1 } })));
  await create(40, { type: "mail" });
  await create(3, { type: "fax" });
  await create(7, { type: "fax", delayMs: DAY_MS });
  await expect.poll(async () => (await app.tasks.stats()).tasks.dead).toBe(43);

  const observer = new Observer(app.node, { timeoutMs: PATIENCE_MS });
  const typesIn = async (state?: string): Promise<string> =>
    (await observer.read("taskTypes", { state })).types.map(({ type, count }) => `${type} ${count}`).join();
  expect(await typesIn("dead")).toBe("mail 40,fax 3");
  expect(await typesIn("delayed")).toBe("fax 7");
  expect(await typesIn()).toBe("mail 40,fax 10");
  expect(await observer.read("retryableTasks", { type: "fax" })).toEqual({ total: 3, skipped: 0 });
  expect(await observer.read("cancellableTasks", { type: "fax" })).toEqual({ total: 7 });
});
