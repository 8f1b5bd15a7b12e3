/** Snoozed and rescheduled tasks, after a rollback to the previous release. */
import { afterAll, expect, test } from "vitest";
import { snooze, type Tasks } from "../../src/services.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease, PREVIOUS } from "./releases.js";
import { withQueue } from "./stored-backlog.js";
import { dataFolder } from "./stored-formats.js";

const DAY_MS = 86_400_000;
const SOON_MS = 1_000;
/** `retry` stays in memory because of its `replace` key. The others overflow the window of one delayed task. */
const IDS = ["snoozed", "retry", "advanced", "snoozed too"];

afterAll(stopPostgres);

async function leaveDelayed(queue: Tasks): Promise<void> {
  const worker = await queue.work({}, { types: ["mail"] });
  const fail = async (id: string, error: Error): Promise<void> => {
    const inMemory = id === "retry" && { replace: { key: id } };
    await queue.create({ type: "mail", id, retry: { initialDelayMs: DAY_MS }, ...inMemory });
    await (await worker.claim(id))?.fail(error);
  };
  await fail("snoozed", snooze(DAY_MS));
  await fail("retry", new Error("no paper"));
  await queue.create({ type: "mail", id: "advanced", delayMs: DAY_MS, limit: { key: "account", max: 1 } });
  await queue.create({ type: "mail", id: "postponed", delayMs: DAY_MS });
  expect((await queue.stats()).backlog).toBe(2);
  await fail("snoozed too", snooze(SOON_MS));
  for (const id of IDS.slice(0, 3)) expect(await queue.reschedule(id, { delayMs: SOON_MS })).toBe(true);
  await queue.reschedule("postponed", { runAt: Date.UTC(2150, 0) });
}

test("after a rollback, each snoozed and rescheduled task runs once, when it is due", async () => {
  const [latest, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  await using data = await dataFolder();
  await writeDump(data.path, async (connectionString) => {
    await withQueue(latest, connectionString, leaveDelayed);
    await withQueue(previous, connectionString, async (queue) => {
      const starts: string[] = [];
      await queue.work({ mail: ({ id, attempt }) => void starts.push(`${id} ${attempt}`) });
      await Promise.all(IDS.map((id) => queue.result(id)));
      expect(starts.toSorted()).toEqual(["advanced 1", "retry 2", "snoozed 1", "snoozed too 1"]);
      expect(await queue.explain("postponed")).toMatchObject({ state: "delayed", dueMs: Date.UTC(2150, 0) });
      expect((await queue.stats()).tasks).toMatchObject({ delayed: 1, waiting: 0, running: 0, completed: 4 });
      const noted: string[] = [];
      for await (const { what } of queue.trail()) noted.push(what);
      expect(noted).toEqual(expect.arrayContaining(["task.snoozed", "task.rescheduled"]));
    });
  });
});
