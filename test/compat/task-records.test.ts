/** A deploy and a rollback must run every task once, and forget none. Release 0.2.0 (ffb50437) knows no records. */
import { Client } from "pg";
import { afterAll, expect, test } from "vitest";
import type { Tasks } from "../../src/services.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { isRollbackTested, loadRelease, PREVIOUS } from "./releases.js";
import { withQueue } from "./stored-backlog.js";
import { dataFolder } from "./stored-formats.js";

/** More ended tasks than a root keeps in memory. */
const FLOOD = 2_200;

afterAll(stopPostgres);

/** With a window of 1, the first of these is in memory and the others are in the backlog. */
function idsOf(type: string): readonly string[] {
  return ["a", "b", "c"].map((letter) => `${type}-${letter}`);
}

const RELEASES = [PREVIOUS, "d39edd44", "ca6f2a5a", "14d962d3", "ffb50437"].filter(isRollbackTested);

test.for(RELEASES)("from %s, back and forth again, unfinished tasks run once, and ended ones stay", async (name) => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(name)]);
  const created: string[] = [];
  const runs: string[] = [];

  async function finish(tasks: Tasks, type: string): Promise<void> {
    await tasks.work({ [type]: ({ id }) => (runs.push(id), id) });
    for (const id of idsOf(type)) expect(await tasks.result(id)).toBe(id);
  }

  async function leaveTasks(tasks: Tasks, stage: number): Promise<void> {
    for (const type of [`ended${stage}`, `retrying${stage}`, `waiting${stage}`]) {
      for (const id of idsOf(type)) await tasks.create({ type, id, retry: { initialDelayMs: 1_000 } });
      created.push(...idsOf(type));
    }
    await finish(tasks, `ended${stage}`);
    await using worker = await tasks.work({}, { types: [`retrying${stage}`] });
    for (const id of idsOf(`retrying${stage}`)) await (await worker.claim(id))?.fail("not yet");
  }

  async function finishTasks(tasks: Tasks, stage: number): Promise<void> {
    await Promise.all([finish(tasks, `retrying${stage}`), finish(tasks, `waiting${stage}`)]);
  }

  await using data = await dataFolder();
  await writeDump(data.path, async (database) => {
    await withQueue(previous, database, (tasks) => leaveTasks(tasks, 1));
    await withQueue(current, database, async (tasks) => {
      await finishTasks(tasks, 1);
      await Promise.all(Array.from({ length: FLOOD }, () => tasks.create({ type: "spam" })));
      await tasks.cancelMany({ type: "spam" });
      await leaveTasks(tasks, 2);
    });
    await withQueue(previous, database, async (tasks) => {
      expect(await tasks.result("ended2-c")).toBe("ended2-c");
      await finishTasks(tasks, 2);
      await leaveTasks(tasks, 3);
    });
    await withQueue(current, database, async (tasks) => {
      await finishTasks(tasks, 3);
      for (const id of created) expect(await tasks.result(id)).toBe(id);
      expect(await tasks.create({ type: "ended1", id: "ended1-a" })).toMatchObject({ isNew: false });
      const counts = { completed: created.length, cancelled: FLOOD, waiting: 0, delayed: 0 };
      expect((await tasks.stats()).tasks).toMatchObject(counts);
      expect(await tasks.list({ limit: 2 * FLOOD })).toHaveLength(created.length + FLOOD);
    });
  });
  expect(runs.toSorted()).toEqual(created.toSorted());
});

test("the previous release runs and counts the tasks from SQL that wait for a declaration", async () => {
  await using data = await dataFolder();
  await writeDump(data.path, async (database) => {
    await withQueue(await loadRelease("current"), database, async (tasks) => {
      await tasks.stats();
      const client = new Client(database);
      await client.connect();
      for (const id of idsOf("mail")) await client.query("select fractal_tree.create_task('mail', null, $1)", [{ id }]);
      await client.end();
      expect(await tasks.stats()).toMatchObject({ backlog: 2 });
    });
    await withQueue(await loadRelease(PREVIOUS), database, async (tasks) => {
      await tasks.work({ mail: ({ id }) => id });
      for (const id of idsOf("mail")) expect(await tasks.result(id)).toBe(id);
      const counts = Object.entries((await tasks.stats()).tasks).filter(([, count]) => count !== 0);
      expect(counts).toEqual([["completed", 3]]);
    });
  });
});
