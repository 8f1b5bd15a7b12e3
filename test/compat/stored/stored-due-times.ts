/** Tasks that were snoozed or rescheduled, and tasks that wait in line for a `rateLimit`. */
import assert from "node:assert/strict";
import type { Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { assertMatches, TIMER_MS, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

const DAY_MS = 86_400_000;
const FAR_OFF_MS = Date.UTC(2150, 0);
const ONE_AT_A_TIME = { key: "account", max: 1 };

/** The attempt in which each task runs once it is due. A snooze uses none. */
const ATTEMPTS = { snoozed: 1, "failed and snoozed": 2, retry: 2, advanced: 1 };

/** On PostgreSQL, the root keeps three tasks of a type in memory, and the later ones go to the backlog. */
function start(api: Release, storage: string) {
  return startShop(api, storage, { parts: { backlog: { windowSize: 3 } } });
}

async function write(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  await leaveDelayed(api, app.tasks);
  for (const [id, priority] of Object.entries({ first: 0, last: 0, urgent: 9 }))
    await app.tasks.create({ type: "fax", id, priority, rateLimit: { max: 1, perMs: 10 } });
  if (!storage.startsWith("file:")) assert.equal((await app.tasks.stats()).backlog, 4);
}

async function leaveDelayed(api: Release, tasks: Tasks): Promise<void> {
  const worker = await tasks.work({}, { types: ["mail", "sync"] });
  const fail = async (id: string, error: Error) => (await worker.claim(id))?.fail(error);
  await tasks.create({ type: "mail", id: "snoozed" });
  await fail("snoozed", api.snooze(TIMER_MS));
  await tasks.create({ type: "mail", id: "retry", retry: { initialDelayMs: DAY_MS } });
  await fail("retry", new Error("no paper"));
  await tasks.create({ type: "mail", id: "advanced", delayMs: DAY_MS });
  await tasks.create({ type: "mail", id: "failed and snoozed", retry: { initialDelayMs: 0 } });
  await fail("failed and snoozed", new Error("no paper"));
  await fail("failed and snoozed", api.snooze(TIMER_MS));
  await tasks.create({ type: "mail", id: "snoozed for a day" });
  await fail("snoozed for a day", api.snooze(DAY_MS));
  await tasks.create({ type: "mail", id: "postponed", delayMs: TIMER_MS });
  for (const id of ["retry", "advanced"]) await tasks.reschedule(id, { delayMs: TIMER_MS });
  await tasks.reschedule("postponed", { runAt: FAR_OFF_MS });

  await tasks.create({ type: "sync", id: "older", limit: ONE_AT_A_TIME });
  await fail("older", api.snooze(TIMER_MS));
  await tasks.create({ type: "sync", id: "newer", limit: ONE_AT_A_TIME });
}

async function check(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  const { tasks } = app;
  const snoozed = ["snoozed", "failed and snoozed", "snoozed for a day", "older"];
  assert.deepEqual(await tasksInTrail(tasks, "task.snoozed"), snoozed);
  assert.deepEqual(await tasksInTrail(tasks, "task.rescheduled"), ["retry", "advanced", "postponed"]);

  await tasks.work({ mail: ({ attempt }) => attempt });
  for (const [id, attempt] of Object.entries(ATTEMPTS)) assert.equal(await tasks.result(id, WAIT), attempt, id);
  assertMatches(await tasks.explain("postponed"), { state: "delayed", dueMs: FAR_OFF_MS });
  assert.equal(await tasks.reschedule("snoozed for a day", { delayMs: 0 }), true);
  assert.equal(await tasks.result("snoozed for a day", WAIT), 1);

  await assertOrderOfStarts(tasks, "sync", ["newer", "older"]);
  await assertOrderOfStarts(tasks, "fax", ["first", "urgent", "last"]);
  assertMatches((await tasks.stats()).tasks, { delayed: 1, completed: 10, dead: 0 });
}

async function tasksInTrail(tasks: Tasks, what: string): Promise<readonly (string | undefined)[]> {
  const ids: (string | undefined)[] = [];
  for await (const entry of tasks.trail()) if (entry.what === what) ids.push(entry.task);
  return ids;
}

async function assertOrderOfStarts(tasks: Tasks, type: string, ids: readonly string[]): Promise<void> {
  const starts: string[] = [];
  await tasks.work({ [type]: ({ id }) => void starts.push(id) });
  for (const id of ids) await tasks.result(id, WAIT);
  assert.deepEqual(starts, ids);
}

/** The keys name the archives in frozen-due-times. */
export const DUE_TIME_FORMATS = onAppStorages({ checkAfterMs: TIMER_MS, write, check });
