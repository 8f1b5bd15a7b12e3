/** A deploy and a rollback must run every task once, and forget none. Release 0.2.0 (ffb50437) knows no records. */
import { Client } from "pg";
import { afterAll, expect, test } from "vitest";
import type { Tasks } from "../../src/services.js";
import { emptyDatabase, stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease, PREVIOUS } from "./releases.js";
import { withQueue } from "./stored-backlog.js";
import { dataFolder } from "./stored-formats.js";

/** More ended tasks than a root keeps in memory. */
const FLOOD = 2_200;

afterAll(stopPostgres);

/** With a window of 1, the first of these is in memory and the others are in the backlog. */
function idsOf(type: string): readonly string[] {
  return ["a", "b", "c"].map((letter) => `${type}-${letter}`);
}

/** Runs the tasks of a type, and adds their ids to `runs`. */
async function finish(tasks: Tasks, type: string, runs: string[]): Promise<void> {
  await tasks.work({ [type]: ({ id }) => (runs.push(id), id) });
  for (const id of idsOf(type)) expect(await tasks.result(id)).toBe(id);
}

function typesOf(stage: number): readonly string[] {
  return [`ended${stage}`, `retrying${stage}`, `waiting${stage}`];
}

async function leaveTasks(tasks: Tasks, stage: number, runs: string[]): Promise<void> {
  for (const type of typesOf(stage))
    for (const id of idsOf(type)) await tasks.create({ type, id, retry: { initialDelayMs: 1_000 } });
  await finish(tasks, `ended${stage}`, runs);
  await using worker = await tasks.work({}, { types: [`retrying${stage}`] });
  for (const id of idsOf(`retrying${stage}`)) await (await worker.claim(id))?.fail("not yet");
}

async function finishTasks(tasks: Tasks, stage: number, runs: string[]): Promise<void> {
  await Promise.all([finish(tasks, `retrying${stage}`, runs), finish(tasks, `waiting${stage}`, runs)]);
}

async function flood(tasks: Tasks): Promise<void> {
  await Promise.all(Array.from({ length: FLOOD }, () => tasks.create({ type: "spam" })));
  await tasks.cancelMany({ type: "spam" });
}

async function expectRecords(tasks: Tasks, created: readonly string[]): Promise<void> {
  for (const id of created) expect(await tasks.result(id)).toBe(id);
  expect(await tasks.create({ type: "ended1", id: "ended1-a" })).toMatchObject({ isNew: false });
  const counts = { completed: created.length, cancelled: FLOOD, waiting: 0, delayed: 0 };
  expect((await tasks.stats()).tasks).toMatchObject(counts);
  expect(await tasks.list({ limit: 2 * FLOOD })).toHaveLength(created.length + FLOOD);
}

const OLDER = [
  "b4eaf577",
  "e6e273f1",
  "cc7d8752",
  "e67a37e7",
  "60b15800",
  "d39edd44",
  "ca6f2a5a",
  "14d962d3",
  "ffb50437",
];

test.for(OLDER)("after an upgrade from %s, unfinished tasks run once, and ended ones stay", async (name) => {
  const created = typesOf(1).flatMap(idsOf);
  const runs: string[] = [];
  const database = await emptyDatabase();
  await withQueue(await loadRelease(name), database, (tasks) => leaveTasks(tasks, 1, runs));
  await withQueue(await loadRelease("current"), database, async (tasks) => {
    await finishTasks(tasks, 1, runs);
    await flood(tasks);
    await expectRecords(tasks, created);
  });
  expect(runs.toSorted()).toEqual(created.toSorted());
});

test("from the previous release, back and forth again, unfinished tasks run once, and ended ones stay", async () => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  const created = [1, 2, 3].flatMap(typesOf).flatMap(idsOf);
  const runs: string[] = [];
  await using data = await dataFolder();
  await writeDump(data.path, async (database) => {
    await withQueue(previous, database, (tasks) => leaveTasks(tasks, 1, runs));
    await withQueue(current, database, async (tasks) => {
      await finishTasks(tasks, 1, runs);
      await flood(tasks);
      await leaveTasks(tasks, 2, runs);
    });
    await withQueue(previous, database, async (tasks) => {
      expect(await tasks.result("ended2-c")).toBe("ended2-c");
      await finishTasks(tasks, 2, runs);
      await leaveTasks(tasks, 3, runs);
    });
    await withQueue(current, database, async (tasks) => {
      await finishTasks(tasks, 3, runs);
      await expectRecords(tasks, created);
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
