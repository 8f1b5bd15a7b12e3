/** A root of release 13405a03 knows no backlog. It shares a log until a task has gone there, and then stands back. */
import { afterAll, expect, test } from "vitest";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease, PREVIOUS } from "./releases.js";
import { dataFolder } from "./stored-formats.js";
import { withQueue } from "./stored-backlog.js";
import { finishRedriven, leaveRedriven } from "./stored-recoveries.js";
import { leaveRetries } from "./stored-retries.js";

afterAll(stopPostgres);

test("release 13405a03 leads while the queue is short, and not once the backlog has a task", async () => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("13405a03")]);
  await using data = await dataFolder();
  await writeDump(data.path, async (connectionString) => {
    const runInPrevious = async (): Promise<unknown> => {
      await using log = current.postgresLog({ connectionString });
      await using root = previous.createNode({
        path: "shop",
        transport: previous.memoryTransport(),
        ...previous.hosting(log),
      });
      await root.start();
      await previous.tasks(root).work({ mail: () => "sent" });
      return await previous.tasks(root).result("first");
    };
    await withQueue(current, connectionString, (tasks) => tasks.create({ type: "mail", id: "first" }));
    expect(await runInPrevious()).toBe("sent");
    await withQueue(current, connectionString, async (tasks) => {
      for (const id of ["second", "third"]) await tasks.create({ type: "mail", id });
      expect((await tasks.stats()).backlog).toBe(1);
    });
    await expect(runInPrevious()).rejects.toMatchObject({ cause: { code: "LOG_TOO_NEW" } });
  });
});

test("the previous release runs a retry from the backlog when it is due", async () => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  await using data = await dataFolder();
  await writeDump(data.path, async (connectionString) => {
    await withQueue(current, connectionString, leaveRetries);
    await withQueue(previous, connectionString, async (tasks) => {
      await tasks.work({ mail: ({ input }) => input });
      expect(await tasks.result("soon")).toEqual({ id: "soon" });
      expect((await tasks.explain("later")).state).toBe("delayed");
    });
  });
});

test("the previous release runs redriven tasks from the backlog", async () => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  await using data = await dataFolder();
  await writeDump(data.path, async (connectionString) => {
    await withQueue(current, connectionString, leaveRedriven);
    await expect(withQueue(previous, connectionString, finishRedriven)).resolves.toBeUndefined();
  });
});
